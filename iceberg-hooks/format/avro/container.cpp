#include "avro/container.h"

#include <algorithm>
#include <random>

#include "firn/base/lru_cache.h"
#include "firn/base/try.h"

namespace firn::iceberg::avro {
namespace {

constexpr std::string_view kMagic = "Obj\x01";
constexpr std::size_t kSyncBytes = 16;
constexpr std::size_t kMetadataEntriesMax = 1'000;
constexpr std::size_t kWrittenBlockBytes = 64 << 10;
constexpr auto kCodecNames = std::to_array<std::string_view>({"null", "deflate", "snappy", "zstandard"});

Error invalid_container(std::string_view why) {
  return client_error(Errc::corrupt, "invalid Avro file: " + std::string(why));
}

Error too_large(std::string_view what, std::uint64_t limit) {
  return client_error(Errc::entity_too_large,
                      "Avro file exceeds the limit of " + std::to_string(limit) + ' ' + std::string(what));
}

Result<Codec> codec_of(const FileMetadata& metadata) {
  const auto entry = metadata.find("avro.codec");
  if (entry == metadata.end()) return Codec::null;
  const auto found = std::ranges::find(kCodecNames, entry->second);
  if (found != kCodecNames.end()) return static_cast<Codec>(found - kCodecNames.begin());
  return client_error(Errc::not_implemented, "unsupported Avro codec; use null, deflate, snappy or zstandard");
}

/// A job reads thousands of small files with the same few schemas, and parsing one costs more than its records.
Result<std::shared_ptr<const Schema>> parse_or_reuse(const std::string& text, Schema::Definitions definitions) {
  constexpr std::size_t kKeptSchemasMax = 4, kKeptSchemaBytesMax = 16 << 10;
  using Key = std::pair<Schema::Definitions, std::string>;
  thread_local LruCache<Key, std::shared_ptr<const Schema>> kept(kKeptSchemasMax);
  const Key key(definitions, text);
  if (const auto* const found = kept.find(key)) return *found;
  TRY_LET(Schema parsed, Schema::parse(text, definitions));
  auto schema = std::make_shared<const Schema>(std::move(parsed));
  if (text.size() <= kKeptSchemaBytesMax) kept.put(key, schema);
  return schema;
}

}  // namespace

void ContainerReader::feed(std::string_view chunk) {
  input_.erase(0, std::exchange(consumed_bytes_, 0));
  input_ += chunk;
}

Result<bool> ContainerReader::read_header() {
  Decoder in(unread().substr(0, limits_.header_bytes_max));
  if (in.read_fixed(kMagic.size()) != kMagic) in.fail("wrong magic bytes");
  std::vector<std::pair<std::string_view, std::string_view>> entries;
  while (std::uint64_t count = in.read_count()) {
    if (count > kMetadataEntriesMax - entries.size()) return too_large("metadata entries", kMetadataEntriesMax);
    for (; count > 0; --count) {
      const std::string_view key = in.read_bytes();
      entries.emplace_back(key, in.read_bytes());
    }
  }
  sync_ = in.read_fixed(kSyncBytes);
  if (in.truncated() && unread().size() < limits_.header_bytes_max) return false;
  if (in.truncated()) return too_large("bytes in the header", limits_.header_bytes_max);
  if (in.failure()) return invalid_container(in.failure());

  for (const auto& [key, value] : entries) metadata_[std::string(key)] = value;
  consumed_bytes_ = static_cast<std::size_t>(in.rest().data() - input_.data());
  const auto schema = metadata_.find("avro.schema");
  if (schema == metadata_.end()) return invalid_container("the header has no schema");
  TRY_LET(const Codec codec, codec_of(metadata_));
  decompressor_.emplace(codec);
  TRY_LET(schema_, parse_or_reuse(schema->second, definitions_));
  return true;
}

Result<bool> ContainerReader::read_block() {
  Decoder in(unread());
  const std::int64_t count = in.read_long();
  const std::int64_t size_bytes = in.read_long();
  if (count < 0 || size_bytes < 0) return invalid_container("a block has a negative count or size");
  if (std::cmp_greater(size_bytes, limits_.block_bytes_max)) {
    return too_large("bytes in a block", limits_.block_bytes_max);
  }
  const std::string_view compressed = in.read_fixed(size_bytes);
  const std::string_view sync = in.read_fixed(kSyncBytes);
  if (in.truncated()) return false;
  if (in.failure()) return invalid_container(in.failure());
  if (sync != sync_) return invalid_container("a block does not end in the sync marker");

  TRY(decompressor_->run(compressed, limits_.block_bytes_max, block_));
  consumed_bytes_ = input_.size() - in.rest().size();
  records_left_ = static_cast<std::uint64_t>(count);
  total_records_ += records_left_;
  total_bytes_ += block_.size();
  if (total_records_ > limits_.records_max) return too_large("records", limits_.records_max);
  if (total_bytes_ > limits_.file_bytes_max) return too_large("decompressed bytes", limits_.file_bytes_max);
  records_ = Decoder(block_);
  return true;
}

Result<Decoder*> ContainerReader::next() {
  TRY(check_record());
  while (records_left_ == 0) {
    if (!records_.rest().empty()) return invalid_container("a block has bytes after its last record");
    TRY_LET(const bool progressed, schema_ ? read_block() : read_header());
    if (!progressed) return static_cast<Decoder*>(nullptr);
  }
  --records_left_;
  return &records_;
}

Result<> ContainerReader::check_record() const {
  if (records_.failure()) return invalid_container(records_.failure());
  return Unit{};
}

Result<> ContainerReader::finish() const {
  if (!schema_ || records_left_ > 0 || !unread().empty()) return invalid_container("it is truncated");
  return check_record();
}

ContainerWriter::ContainerWriter(std::string_view schema_json, Codec codec, FileMetadata metadata) : codec_(codec) {
  std::random_device random;
  while (sync_.size() < kSyncBytes) sync_ += static_cast<char>(random());
  metadata["avro.schema"] = schema_json;
  metadata["avro.codec"] = kCodecNames[static_cast<std::size_t>(codec)];
  Encoder out(file_);
  out.write_fixed(kMagic);
  out.write_long(std::ssize(metadata));
  for (const auto& [key, value] : metadata) {
    out.write_bytes(key);
    out.write_bytes(value);
  }
  out.write_long(0);
  out.write_fixed(sync_);
}

Result<> ContainerWriter::add(std::string_view record) {
  block_ += record;
  ++block_records_;
  return block_.size() < kWrittenBlockBytes ? Result<>() : flush();
}

Result<> ContainerWriter::flush() {
  if (block_records_ == 0) return Unit{};
  TRY_LET(const std::string compressed, compress(codec_, block_));
  Encoder out(file_);
  out.write_long(std::exchange(block_records_, 0));
  out.write_bytes(compressed);
  out.write_fixed(sync_);
  block_.clear();
  return Unit{};
}

Result<std::string> ContainerWriter::finish() {
  TRY(flush());
  return std::move(file_);
}

}  // namespace firn::iceberg::avro
