#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "avro/binary.h"
#include "avro/schema.h"
#include "firn/base/result.h"
#include "firn/iceberg/compression.h"

namespace firn::iceberg::avro {

using FileMetadata = std::map<std::string, std::string, std::less<>>;

/// Reads an Avro object container file from chunks of any size, one block at a time.
///
/// Threads: one at a time. Memory: the header, one block in both forms, and the chunks not yet consumed.
/// Errors: Errc::corrupt, entity_too_large or not_implemented, with a message for the client. An error is final.
class ContainerReader {
 public:
  struct Limits {
    std::size_t header_bytes_max = 16 << 20;  ///< A manifest's header contains the table schema.
    std::size_t block_bytes_max = 64 << 20;   ///< Some writers put a whole file into one block.
    std::uint64_t file_bytes_max = 1 << 30;   ///< Decompressed. Engines aim at manifests of 8 MiB, compressed.
    std::uint64_t records_max = 10'000'000;
  };

  ContainerReader(Schema::Definitions definitions, Limits limits) : definitions_(definitions), limits_(limits) {}

  void feed(std::string_view chunk);
  /// The decoder, positioned at the next record, which the caller must consume; null if more input is needed.
  Result<Decoder*> next();
  /// The error of the record just consumed, if it has one.
  Result<> check_record() const;
  /// After the last chunk, once `next` has returned null: fails if the file is truncated.
  Result<> finish() const;

  /// Null until the header is read.
  const Schema* schema() const { return schema_.get(); }
  const FileMetadata& metadata() const { return metadata_; }

 private:
  std::string_view unread() const { return std::string_view(input_).substr(consumed_bytes_); }
  Result<bool> read_header();
  Result<bool> read_block();

  Schema::Definitions definitions_;
  Limits limits_;
  std::string input_;
  std::size_t consumed_bytes_ = 0;
  FileMetadata metadata_;
  std::shared_ptr<const Schema> schema_;
  std::optional<Decompressor> decompressor_;
  std::string sync_;
  std::string block_;
  Decoder records_;
  std::uint64_t records_left_ = 0;  // In the block.
  std::uint64_t total_records_ = 0;
  std::uint64_t total_bytes_ = 0;
};

/// Builds an Avro object container file in memory.
///
/// Threads: one at a time. Memory: the compressed file and one block.
class ContainerWriter {
 public:
  ContainerWriter(std::string_view schema_json, Codec codec, FileMetadata metadata);

  /// `record` is one value in the binary encoding.
  Result<> add(std::string_view record);
  /// Includes the open block at its uncompressed size.
  std::uint64_t size_bytes() const { return file_.size() + block_.size(); }
  Result<std::string> finish();

 private:
  Result<> flush();

  Codec codec_;
  std::string sync_;
  std::string file_;
  std::string block_;
  std::int64_t block_records_ = 0;
};

}  // namespace firn::iceberg::avro
