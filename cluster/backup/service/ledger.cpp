#include "service/ledger.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <exception>

#include "firn/config/backup.h"
#include "firn/hash/checksum.h"

namespace firn::backup {
namespace {

namespace json = boost::json;

constexpr std::size_t kLedgerBytesMax = 64 << 10;
constexpr std::size_t kVerifiedMax = 2 * config::kBackupsKeptMax;
constexpr std::size_t kAbandonedMax = 100;
constexpr std::size_t kFailureBytesMax = 1000;

std::string ledger_head(std::string_view body) { return fmt::format("firn backups 1 {:016x}\n", xxh3(as_bytes(body))); }

json::array newest_ids(const std::vector<std::string>& ids, std::size_t count) {
  return json::array(ids.end() - static_cast<std::ptrdiff_t>(std::min(count, ids.size())), ids.end());
}

/// Throws if a field is missing or has another type.
Ledger ledger_of(const json::object& fields) {
  const auto text = [&fields](const char* name) { return std::string(fields.at(name).as_string()); };
  const auto ids = [&fields](const char* name) {
    std::vector<std::string> list;
    for (const json::value& id : fields.at(name).as_array()) list.emplace_back(id.as_string());
    return list;
  };
  return {.series = text("series"),
          .map_version = fields.at("map_version").to_number<std::uint64_t>(),
          .target = text("target"),
          .since_ms = fields.at("since_ms").to_number<UnixMs>(),
          .number = fields.at("number").to_number<std::uint64_t>(),
          .verified = ids("verified"),
          .abandoned = ids("abandoned"),
          .pending = text("pending"),
          .last = text("last"),
          .last_bytes = fields.at("last_bytes").to_number<std::uint64_t>(),
          .failure = text("failure"),
          .failing_since_ms = fields.at("failing_since_ms").to_number<UnixMs>()};
}

}  // namespace

std::string encode_ledger(const Ledger& ledger) {
  const std::string body = json::serialize(json::object{{"series", ledger.series},
                                                        {"map_version", ledger.map_version},
                                                        {"target", ledger.target},
                                                        {"since_ms", ledger.since_ms},
                                                        {"number", ledger.number},
                                                        {"verified", newest_ids(ledger.verified, kVerifiedMax)},
                                                        {"abandoned", newest_ids(ledger.abandoned, kAbandonedMax)},
                                                        {"pending", ledger.pending},
                                                        {"last", ledger.last},
                                                        {"last_bytes", ledger.last_bytes},
                                                        {"failure", ledger.failure.substr(0, kFailureBytesMax)},
                                                        {"failing_since_ms", ledger.failing_since_ms}});
  return ledger_head(body) + body;
}

Ledger decode_ledger(std::string_view text) {
  const std::size_t line_end = text.find('\n');
  if (text.size() > kLedgerBytesMax || line_end == std::string_view::npos) return {};
  const std::string_view body = text.substr(line_end + 1);
  if (!text.starts_with(ledger_head(body))) return {};
  json::parse_options options;
  options.allow_invalid_utf8 = true;  // Paths may have any bytes.
  try {
    return ledger_of(json::parse(body, {}, options).as_object());
  } catch (const std::exception&) {
    return {};
  }
}

}  // namespace firn::backup
