#include "versions/version_rows.h"

#include <utility>

#include "firn/metadata/entry_value.h"
#include "rows/bytes.h"
#include "rows/keys.h"
#include "rows/record.h"

namespace firn::metadata {
namespace {

/// As in the keys of uploads, a zero byte becomes 00 FF. So the end mark sorts below every longer object key.
constexpr char kEscape = '\xFF';
constexpr std::string_view kEndMark{"\0\1", 2};

Result<std::optional<Object>> load_record(const Reader& state, Family family, std::string_view row) {
  std::string value;
  TRY_LET(const bool found, state.get(family, row, value));
  if (!found) return std::optional<Object>();
  Result<Object> object = decode_record(family, row, value);
  if (!object) return std::move(object).error();
  return std::optional<Object>(*std::move(object));
}

}  // namespace

std::string keys::versions_with_key_prefix(BucketId bucket, std::string_view key_prefix) {
  std::string row = kVersionRows.key(bucket);
  for (const char c : key_prefix) {
    row.push_back(c);
    if (c == '\0') row.push_back(kEscape);
  }
  return row;
}

std::string keys::versions_prefix(BucketId bucket, std::string_view key) {
  return versions_with_key_prefix(bucket, key).append(kEndMark);
}

std::string keys::version(BucketId bucket, std::string_view key, std::uint64_t sequence) {
  std::string row = versions_prefix(bucket, key);
  append_big(row, ~sequence);
  return row;
}

std::string keys::versions_below(BucketId bucket, std::string_view key, std::uint64_t sequence) {
  return version(bucket, key, sequence) + '\0';
}

bool keys::parse_version(std::string_view row, std::string& key, std::uint64_t& sequence) {
  std::string_view rest = ScopedRows::suffix_of(row);
  key.clear();
  for (std::size_t zero = rest.find('\0'); zero != std::string_view::npos; zero = rest.find('\0')) {
    key.append(rest.substr(0, zero));
    rest.remove_prefix(zero);
    if (rest.starts_with(kEndMark)) {
      ByteReader in(rest.substr(kEndMark.size()));
      sequence = ~in.big<std::uint64_t>();
      return in.done();
    }
    if (!rest.substr(1).starts_with(kEscape)) break;
    key.push_back('\0');
    rest.remove_prefix(2);
  }
  return false;
}

std::string encode(const VersionId& version) { return encode(version.sequence) + encode(version.nonce); }

bool decode(std::string_view payload, VersionId& version) {
  ByteReader in(payload);
  version.sequence = in.little<std::uint64_t>();
  version.nonce = in.little<std::uint64_t>();
  return in.done();
}

Result<Versioning> load_versioning(const Reader& state, BucketId bucket) {
  TRY_LET(const auto entry, kEntryRows.get<Entry>(state, bucket, entry_suffix(kVersioningKind, {})));
  if (!entry) return Versioning{};
  return decode_value<Versioning>(entry->value);
}

Result<std::optional<Object>> load_current(const Reader& state, BucketId bucket, std::string_view key) {
  return load_record(state, Family::current, keys::object(bucket, key));
}

Result<std::optional<VersionId>> find_latest_marker(const Reader& state, BucketId bucket, std::string_view key) {
  return kLatestMarkerRows.get<VersionId>(state, bucket, key);
}

Result<std::optional<Object>> load_latest_marker(const Reader& state, BucketId bucket, std::string_view key) {
  TRY_LET(const std::optional<VersionId> marker, find_latest_marker(state, bucket, key));
  if (!marker) return std::optional<Object>();
  return load_record(state, kVersionRows.family, keys::version(bucket, key, marker->sequence));
}

Result<std::optional<Object>> load_version_row(const Reader& state, BucketId bucket, std::string_view key,
                                               const VersionId& version) {
  std::optional<std::uint64_t> sequence = version.sequence;
  if (version.is_null()) {
    TRY_LET(sequence, kNullVersionRows.get<std::uint64_t>(state, bucket, key));
    if (!sequence) return std::optional<Object>();
  }
  TRY_LET(std::optional<Object> found, load_record(state, kVersionRows.family, keys::version(bucket, key, *sequence)));
  if (found && found->version != version) found.reset();
  return found;
}

Result<std::optional<Object>> load_next_older(const Reader& state, BucketId bucket, std::string_view key,
                                              std::uint64_t sequence) {
  // The scan starts behind the tombstones of newer versions.
  const auto cursor = state.scan(kVersionRows.family, keys::versions_below(bucket, key, sequence),
                                 end_of_prefix(keys::versions_prefix(bucket, key)));
  TRY(cursor->status());
  if (!cursor->valid()) return std::optional<Object>();
  TRY_LET(Object object, decode_record(kVersionRows.family, cursor->key(), cursor->value()));
  return std::optional<Object>(std::move(object));
}

void store_version_rows(KeyValues& state, BucketId bucket, std::string_view key, const Object& version) {
  if (is_current(version)) {
    const std::string row = keys::object(bucket, key);
    state.put(Family::current, row, encode_record(Family::current, row, version));
    return;
  }
  const std::string row = keys::version(bucket, key, version.version.sequence);
  state.put(kVersionRows.family, row, encode_record(kVersionRows.family, row, version));
  if (version.version.is_null()) kNullVersionRows.put(state, bucket, key, version.version.sequence);
  if (is_latest(version)) kLatestMarkerRows.put(state, bucket, key, version.version);
}

void erase_version_rows(KeyValues& state, BucketId bucket, std::string_view key, const Object& version) {
  if (is_current(version)) {
    state.erase(Family::current, keys::object(bucket, key));
    return;
  }
  state.erase(kVersionRows.family, keys::version(bucket, key, version.version.sequence));
  if (version.version.is_null()) kNullVersionRows.erase(state, bucket, key);
  if (is_latest(version)) kLatestMarkerRows.erase(state, bucket, key);
}

Result<> count_record(std::string_view value, BucketUsage& usage) {
  TRY_LET(const RecordHeader header, read_record_header(value));
  const RecordExtension extension = record_extension(value);
  if (extension.has(RecordExtension::kDeleteMarker)) {
    ++usage.delete_markers;
  } else if (extension.noncurrent_since_ms == 0) {
    ++usage.objects;
    usage.bytes += header.size_bytes;
  } else {
    ++usage.noncurrent_versions;
    usage.noncurrent_bytes += header.size_bytes;
  }
  if (extension.has(RecordExtension::kTiered)) {
    ++usage.tiered_versions;
    usage.tiered_bytes += header.size_bytes;
  }
  return {};
}

}  // namespace firn::metadata
