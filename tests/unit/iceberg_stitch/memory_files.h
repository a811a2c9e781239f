#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/try.h"
#include "firn/iceberg/parquet/fields.h"
#include "firn/iceberg/parquet/sequence_chunk.h"
#include "join.h"
#include "source.h"
#include "verify.h"

/// Parquet files in memory, for the unit tests and the fuzz target.
namespace firn::iceberg::test {

inline std::string bytes_at(std::string_view file, parquet::Region region) {
  return std::string(file.substr(static_cast<std::size_t>(region.offset), static_cast<std::size_t>(region.length)));
}

/// One column and one row group of 100 rows, with an offset index. Tests edit the parts before they call `bytes`.
struct Sample {
  std::string body = "PAR1";
  parquet::Chunk chunk;
  thrift::Value file;

  Sample() {
    using thrift::i32;
    namespace element = parquet::schema_element;
    parquet::SequenceChunk made = parquet::encode_sequence({"id", 100, 0, 1}, parquet::kMagicBytes);
    body += made.pages;
    chunk = std::move(made.chunk);
    chunk.set_offset_index({std::ssize(body), std::ssize(made.offset_index)});
    body += made.offset_index;
    std::vector<thrift::Value> schema(2);
    schema[0].set(element::kName, thrift::binary("table")).set(element::kChildren, i32(1));
    schema[1].set(element::kName, thrift::binary("id")).set(element::kType, i32(parquet::kTypeInt64));
    schema[1].set(element::kRepetition, i32(parquet::kOptional)).set(element::kFieldId, i32(1));
    file.set(parquet::file_meta::kVersion, i32(1)).set(parquet::file_meta::kRows, thrift::i64(100));
    file.set(parquet::file_meta::kSchema, thrift::list_of(thrift::Type::record, std::move(schema)));
  }
  thrift::Value& meta() { return *chunk.tree.find(parquet::column_chunk::kMeta, thrift::Type::record); }

  std::string bytes() {
    parquet::RowGroup group{.chunks = {chunk}};
    group.tree.set(parquet::row_group::kRows, thrift::i64(100));
    file.set(parquet::file_meta::kRowGroups, thrift::list_of(thrift::Type::record, {assemble(std::move(group), 0)}));
    std::string out = body;
    FIRN_ASSERT(parquet::append_footer(out, file).has_value());
    return out;
  }
};

/// Takes the record count of `entry` from the footer.
inline Result<StitchSource> source_of(std::string_view file, ManifestEntry& entry) {
  StitchSource source{.entry = &entry};
  TRY_LET(source.footer_region, parquet::locate_footer(file, std::ssize(file)));
  source.footer = bytes_at(file, source.footer_region);
  TRY_LET(const parquet::Footer footer, source.parse());
  entry.file.record_count = footer.rows();
  entry.file.first_row_id = 1000;
  entry.sequence_number = 7;
  TRY(source.survey());
  source.indexes = bytes_at(file, source.index_region);
  return source;
}

/// Errc::internal if the output fails its verification.
inline Result<std::string> stitch_in_memory(const std::vector<std::string>& files, bool lineage) {
  std::vector<ManifestEntry> entries(files.size() + 1);
  std::vector<StitchSource> sources;
  for (std::size_t i = 0; i < files.size(); ++i) {
    TRY_LET(sources.emplace_back(), source_of(files[i], entries[i]));
    if (sources.back().tail_bytes(lineage) > 1 << 20) return Errc::entity_too_large;
  }
  TRY_LET(const Joined joined, join(sources, lineage));
  std::string out;
  std::vector<std::int64_t> shifts;
  for (std::size_t i = 0; i < files.size(); ++i) {
    shifts.push_back(std::ssize(out) - joined.ranges[i].offset);
    out += bytes_at(files[i], joined.ranges[i]);
  }
  out += joined.tail;
  const SameByte same = [&](std::size_t input, std::int64_t before, std::int64_t after) {
    return before < joined.ranges[input].end() && before + shifts[input] == after;
  };
  const Result<StitchSource> output = source_of(out, entries.back());
  if (!output || !verify_stitch(sources, *output, lineage, same)) return Errc::internal;
  return out;
}

}  // namespace firn::iceberg::test
