#include "changes/change_rows.h"

#include <algorithm>
#include <cstddef>
#include <type_traits>
#include <utility>

#include "firn/metadata/wire.h"
#include "rows/bytes.h"

namespace firn::metadata {
namespace {

/// Like `wire::encode`, but leaves out zeros and empty texts, which are most members of the rows that each write
/// stores. All members must default to those.
template <class Message>
std::string encode_sparse(const Message& message) {
  constexpr std::size_t kUsualBytes = 256;
  std::string out;
  out.reserve(kUsualBytes);
  wire::detail::each_member(message, [&out]<class T>(std::size_t tag, const T& member) {
    if constexpr (std::is_same_v<T, std::optional<Object>>) {
      if (member) wire::append_bytes(out, tag, encode_sparse(*member));
    } else if constexpr (std::is_same_v<T, Attributes> || std::is_same_v<T, Cause> || std::is_same_v<T, Checksum>) {
      wire::append_bytes(out, tag, encode_sparse(member));
    } else if constexpr (std::is_scalar_v<T> || std::is_same_v<T, std::string> || std::is_same_v<T, Retention> ||
                         std::is_same_v<T, Encryption>) {
      if (member != T{}) wire::detail::write(out, tag, member);
    } else {
      wire::detail::write(out, tag, member);
    }
  });
  return out;
}

}  // namespace

std::uint64_t HeldBytes::local_bytes() const {
  std::uint64_t bytes = 0;
  for (const Slice& slice : object.slices) bytes += slice.length;
  return bytes;
}

std::string encode(const LogHead& row) { return encode_sparse(row); }
bool decode(std::string_view payload, LogHead& row) { return wire::decode(payload, row); }
std::string encode(const Change& row) { return encode_sparse(row); }
bool decode(std::string_view payload, Change& row) { return wire::decode(payload, row); }
std::string encode(const Consumer& row) { return wire::encode(row); }
bool decode(std::string_view payload, Consumer& row) { return wire::decode(payload, row); }
std::string encode(const HeldBytes& row) { return wire::encode(row); }
bool decode(std::string_view payload, HeldBytes& row) { return wire::decode(payload, row); }

std::string sequence_key(const ScopedRows& rows, BucketId bucket, std::uint64_t sequence) {
  std::string key = rows.key(bucket);
  append_big(key, sequence);
  return key;
}

std::uint64_t sequence_of(std::string_view key) { return ByteReader(ScopedRows::suffix_of(key)).big<std::uint64_t>(); }

Result<LogHead> load_head(const Reader& state, BucketId bucket) {
  TRY_LET(const auto head, kLogHeadRows.get<LogHead>(state, bucket, {}));
  return head.value_or(LogHead{});
}

void store_head(KeyValues& state, BucketId bucket, const LogHead& head) { kLogHeadRows.put(state, bucket, {}, head); }

void set_busy(KeyValues& state, BucketId bucket, LogHead& head, bool busy) {
  if (std::exchange(head.busy, busy) == busy) return;
  if (busy) {
    put_row(state, kBusyLogRows.family, kBusyLogRows.key(bucket), {});
  } else {
    kBusyLogRows.erase(state, bucket, {});
  }
}

Result<std::optional<Change>> load_change(const Reader& state, BucketId bucket, std::uint64_t sequence) {
  return load<Change>(state, kChangeRows.family, sequence_key(kChangeRows, bucket, sequence));
}

Result<std::vector<Consumer>> load_consumers(const Reader& state, BucketId bucket) {
  std::vector<Consumer> consumers;
  const std::string prefix = kConsumerRows.key(bucket);
  const auto cursor = state.scan(kConsumerRows.family, prefix, end_of_prefix(prefix));
  for (; cursor->valid(); cursor->next()) {
    TRY_LET(Consumer consumer, unseal_row<Consumer>(kConsumerRows.family, cursor->key(), cursor->value()));
    consumers.push_back(std::move(consumer));
  }
  TRY(cursor->status());
  return consumers;
}

void count_consumers(LogHead& head, const std::vector<Consumer>& consumers) {
  head.consumers = static_cast<std::uint32_t>(consumers.size());
  head.readers = head.holders = 0;
  for (const Consumer& consumer : consumers) {
    if (consumer.lost) continue;
    ++head.readers;
    if (consumer.holds_bytes) ++head.holders;
  }
}

bool has_work(const Consumer& consumer, const LogHead& head) {
  return consumer.lost || consumer.scanning || consumer.cursor.sequence < head.position.sequence;
}

bool needs_earlier_bytes(const LogHead& head, const std::vector<Consumer>& consumers) {
  return std::ranges::any_of(consumers, [&](const Consumer& consumer) {
    return consumer.holds_bytes && !consumer.lost && has_work(consumer, head);
  });
}

Result<VersionOrder> next_reference(KeyValues& state) {
  TRY_LET(const auto last, load<std::uint64_t>(state, Family::buckets, kLastHeldKey));
  const std::uint64_t number = last.value_or(0) + 1;
  store(state, Family::buckets, kLastHeldKey, number);
  return VersionOrder{.shard_epoch = 0, .log_index = number};
}

}  // namespace firn::metadata
