#include "firn/config/quantities.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <span>
#include <string>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "text.h"

namespace firn::config {
namespace {

__extension__ using Wide = unsigned __int128;

/// Keeps the scale of a fraction within 64 bits.
constexpr std::size_t kFractionDigitsMax = 18;

struct QuantityUnit {
  std::string_view names;  ///< Separated by spaces.
  std::uint64_t factor;
};
constexpr auto kSizeUnits = std::to_array<QuantityUnit>({{"b byte bytes", 1},
                                                         {"k kb", 1'000},
                                                         {"m mb", 1'000'000},
                                                         {"g gb", 1'000'000'000},
                                                         {"t tb", 1'000'000'000'000},
                                                         {"ki kib", 1ULL << 10},
                                                         {"mi mib", 1ULL << 20},
                                                         {"gi gib", 1ULL << 30},
                                                         {"ti tib", 1ULL << 40}});
constexpr std::uint64_t kSecondMs = 1'000;
constexpr auto kTimeUnits = std::to_array<QuantityUnit>({{"ms", 1},
                                                         {"s sec secs second seconds", kSecondMs},
                                                         {"m min mins minute minutes", 60 * kSecondMs},
                                                         {"h hr hrs hour hours", 3'600 * kSecondMs},
                                                         {"d day days", 86'400 * kSecondMs},
                                                         {"w week weeks", 604'800 * kSecondMs}});

bool is_listed(std::string_view names, std::string_view word) {
  const auto list = split_at(names, " ");
  return std::ranges::find(list, lower_case(word)) != list.end();
}

/// A number and its unit, as "1.5" and "GiB".
struct Term {
  std::string_view number, unit;
};

/// Removes the first term from `text`.
Term take_term(std::string_view& text) {
  constexpr std::string_view kNumeric = "0123456789.";
  const auto number = text.substr(0, text.find_first_not_of(kNumeric));
  text.remove_prefix(number.size());
  const auto unit = text.substr(0, text.find_first_of(kNumeric));
  text.remove_prefix(unit.size());
  return {number, trim(unit)};
}

/// The term in the smallest unit, rounded down.
std::optional<std::uint64_t> amount_of(const Term& term, std::span<const QuantityUnit> units) {
  const auto unit =
      std::ranges::find_if(units, [&](const QuantityUnit& each) { return is_listed(each.names, term.unit); });
  const auto point = term.number.find('.');
  const auto digits = point == std::string_view::npos ? "0" : term.number.substr(point + 1);
  const auto whole = point == 0 ? std::optional<std::uint64_t>(0) : parse_number(term.number.substr(0, point));
  const auto fraction = parse_number(digits);
  if (unit == units.end() || !whole || !fraction || digits.size() > kFractionDigitsMax) return std::nullopt;
  Wide scale = 1;
  for (std::size_t i = 0; i < digits.size(); ++i) scale *= 10;
  const Wide part = Wide{*fraction} * unit->factor;
  if (unit->factor == 1 && point != std::string_view::npos) return std::nullopt;  // "1.000 B" may mean a thousand.
  const Wide amount = Wide{*whole} * unit->factor + part / scale;
  if (amount > UINT64_MAX) return std::nullopt;
  return static_cast<std::uint64_t>(amount);
}

}  // namespace

std::optional<std::uint64_t> parse_size(std::string_view text) {
  text = trim(text);
  if (const auto bytes = parse_number(text)) return bytes;
  if (text.ends_with("B/s")) text.remove_suffix(2);  // Rates are sizes per second.
  const auto term = take_term(text);
  return text.empty() ? amount_of(term, kSizeUnits) : std::nullopt;
}

std::optional<std::uint64_t> parse_duration(std::string_view text) {
  text = trim(text);
  if (const auto seconds = parse_number(text); seconds || text.empty()) return seconds;
  std::uint64_t total_ms = 0;
  while (!text.empty()) {
    const auto term = take_term(text);
    const auto amount = amount_of(term, kTimeUnits);
    // "M" is a month to systemd and a minute elsewhere.
    if (!amount || term.unit == "M" || *amount > UINT64_MAX - total_ms) return std::nullopt;
    total_ms += *amount;
  }
  if (total_ms % kSecondMs != 0) return std::nullopt;
  return total_ms / kSecondMs;
}

std::optional<std::chrono::nanoseconds> parse_go_duration(std::string_view text) {
  using Scale = std::pair<std::string_view, double>;
  constexpr auto kScales = std::to_array<Scale>(
      {{"ns", 1}, {"us", 1e3}, {"\xC2\xB5s", 1e3}, {"ms", 1e6}, {"s", 1e9}, {"m", 60e9}, {"h", 3600e9}});
  constexpr double kNanosecondsMax = 366 * 24 * 3600e9;
  constexpr std::string_view kNumeric = "0123456789.";
  if (text == "0") return std::chrono::nanoseconds(0);
  double total = 0;
  do {
    const std::string_view digits = text.substr(0, text.find_first_not_of(kNumeric));
    text.remove_prefix(digits.size());
    const std::string_view unit = text.substr(0, text.find_first_of(kNumeric));
    text.remove_prefix(unit.size());
    double amount = 0;
    const auto [end, failure] = std::from_chars(digits.begin(), digits.end(), amount);
    const auto* const scale = std::ranges::find(kScales, unit, &Scale::first);
    if (failure != std::errc() || end != digits.end() || scale == kScales.end()) return std::nullopt;
    total += amount * scale->second;
  } while (!text.empty());
  if (total > kNanosecondsMax) return std::nullopt;
  return std::chrono::nanoseconds(static_cast<std::int64_t>(total));
}

std::optional<bool> parse_boolean(std::string_view text) {
  if (is_listed("true on yes y 1 enable enabled", trim(text))) return true;
  if (is_listed("false off no n 0 disable disabled", trim(text))) return false;
  return std::nullopt;
}

std::string format_bytes(std::uint64_t bytes) {
  constexpr std::array<const char*, 7> kUnits{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  constexpr double kStep = 1024, kThreeDigits = 100;
  auto value = static_cast<double>(bytes);
  std::size_t unit = 0;
  while (value >= kStep && unit + 1 < kUnits.size()) {
    value /= kStep;
    ++unit;
  }
  return unit == 0 || value >= kThreeDigits ? fmt::format("{:.0f} {}", value, kUnits[unit])
                                            : fmt::format("{:.1f} {}", value, kUnits[unit]);
}

}  // namespace firn::config
