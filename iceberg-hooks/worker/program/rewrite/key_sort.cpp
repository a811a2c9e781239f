#include "key_sort.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <string_view>
#include <utility>
#include <vector>

namespace firn::iceberg::worker::rewriting {
namespace {

/// A radix sort. Each round finds the next four bytes in which the keys differ, sorts by them, and continues within
/// the ties. Bytes that all keys share, such as the high bytes of numbers, cost no pass.
class KeySorter {
 public:
  explicit KeySorter(std::span<const IndexedBatch> batches) {
    std::size_t rows = 0;
    for (const IndexedBatch& each : batches) rows += each.batch().rows();
    Entry* out = entries_.extend(rows);
    spare_.extend(rows);
    for (std::uint32_t source = 0; source < batches.size(); ++source) {
      const Column& keys = batches[source].batch().columns.back();
      keys_.emplace_back(keys.bytes.data(), keys.ends.data());
      for (std::uint32_t row = 0; row < keys.ends.size(); ++row) *out++ = {0, {source, row}};
    }
  }

  PaddedArray<RowRef> run() {
    sort_from(entries_, 0);
    spare_ = {};
    PaddedArray<RowRef> rows(entries_.size());
    std::ranges::transform(entries_, rows.begin(), &Entry::at);
    return rows;
  }

 private:
  struct Entry {
    std::uint32_t digits;
    RowRef at;
  };
  static_assert(2 * sizeof(Entry) == kSortBytesPerRow);

  /// The positions of the bytes that a round sorts by.
  struct Round {
    std::array<std::size_t, 4> positions{};
    std::size_t count = 0;
    std::size_t end = 0;  ///< Ties are equal up to here.
    bool is_last = false;
  };

  static constexpr std::size_t kWindowBytes = 16;
  /// Fewer entries and longer common prefixes are sorted by comparison. The latter bounds the recursion.
  static constexpr std::size_t kEntriesMin = 32, kDepthMax = 256;

  std::string_view key_of(RowRef at) const {
    const auto [bytes, ends] = keys_[at.source];
    return {bytes + (at.row == 0 ? 0 : ends[at.row - 1]), bytes + ends[at.row]};
  }

  Round plan(std::span<const Entry> entries, std::size_t depth) const {
    const std::string_view first = key_of(entries.front().at);
    const std::array<std::uint64_t, 2> model{prefix_of(first, depth), prefix_of(first, depth + 8)};
    std::array<std::uint64_t, 2> differences{};
    std::size_t longest = 0;
    for (const Entry& entry : entries) {
      const std::string_view key = key_of(entry.at);
      differences[0] |= prefix_of(key, depth) ^ model[0];
      differences[1] |= prefix_of(key, depth + 8) ^ model[1];
      longest = std::max(longest, key.size());
    }
    Round round{.end = depth};
    for (std::size_t i = 0; i < kWindowBytes; ++i, ++round.end) {
      if (differences[i / 8] << (i % 8 * 8) >> 56 == 0) continue;
      if (round.count == round.positions.size()) break;
      round.positions[round.count++] = round.end;
    }
    round.is_last = round.end >= longest;
    return round;
  }

  void sort_by_digits(std::span<Entry> entries, std::size_t count) {
    if (std::ranges::is_sorted(entries, {}, &Entry::digits)) return;
    std::span<Entry> from = entries, to = std::span(spare_).first(entries.size());
    for (std::size_t shift = 0; shift < 8 * count; shift += 8) {
      std::array<std::uint32_t, 256> sizes{}, starts{};
      for (const Entry& entry : from) ++sizes[entry.digits >> shift & 0xFF];
      std::exclusive_scan(sizes.begin(), sizes.end(), starts.begin(), 0U);
      for (const Entry& entry : from) {
        Entry* const slot = &to[starts[entry.digits >> shift & 0xFF]++];
        *slot = entry;
        __builtin_prefetch(slot + 2, 1);  // The processor cannot follow 256 streams itself.
      }
      std::swap(from, to);
    }
    if (from.data() != entries.data()) std::ranges::copy(from, entries.begin());
  }

  /// The first `depth` bytes of the keys are equal.
  void sort_from(std::span<Entry> entries, std::size_t depth) {
    if (entries.size() < kEntriesMin || depth > kDepthMax) {
      std::ranges::sort(entries, {}, [this](const Entry& entry) { return std::pair(key_of(entry.at), entry.at); });
      return;
    }
    const Round round = plan(entries, depth);
    for (Entry& entry : entries) {
      const std::string_view key = key_of(entry.at);
      std::uint32_t digits = 0;
      for (const std::size_t at : std::span(round.positions).first(round.count)) {
        digits = digits << 8 | (at < key.size() ? static_cast<std::uint8_t>(key[at]) : 0);
      }
      entry.digits = digits;
    }
    sort_by_digits(entries, round.count);
    while (!round.is_last && !entries.empty()) {
      std::size_t ties = 1;
      while (ties < entries.size() && entries[ties].digits == entries.front().digits) ++ties;
      if (ties > 1) sort_from(entries.first(ties), round.end);
      entries = entries.subspan(ties);
    }
  }

  std::vector<std::pair<const char*, const std::uint32_t*>> keys_;  // The bytes and ends of each source.
  PaddedArray<Entry> entries_, spare_;
};

}  // namespace

PaddedArray<RowRef> sort_by_keys(std::span<const IndexedBatch> batches) { return KeySorter(batches).run(); }

}  // namespace firn::iceberg::worker::rewriting
