#include "firn/iceberg/manifest_list.h"

#include "manifest/records.h"

namespace firn::iceberg {

template <>
struct EnumRange<ManifestContent> {
  static constexpr auto kLast = ManifestContent::deletes;
};

template <>
struct Columns<FieldSummary> {
  static constexpr auto kColumns = std::to_array({
      column<&FieldSummary::contains_null>(509, "contains_null", kBoolean, kAlways),
      column<&FieldSummary::contains_nan>(518, "contains_nan", kBoolean),
      column<&FieldSummary::lower_bound>(510, "lower_bound", kBytes),
      column<&FieldSummary::upper_bound>(511, "upper_bound", kBytes),
  });
};

template <>
struct Columns<ManifestFile> {
  static constexpr Usage kSince2{.since = 2, .required_since = 2};
  static constexpr Usage kCount{.required_since = 2};
  static constexpr auto kColumns = std::to_array({
      column<&ManifestFile::path>(500, "manifest_path", kString, kAlways),
      column<&ManifestFile::length_bytes>(501, "manifest_length", kLong, kAlways),
      column<&ManifestFile::partition_spec_id>(502, "partition_spec_id", kInt, kAlways),
      column<&ManifestFile::content>(517, "content", kInt, kSince2),
      column<&ManifestFile::sequence_number>(515, "sequence_number", kLong, kSince2),
      column<&ManifestFile::min_sequence_number>(516, "min_sequence_number", kLong, kSince2),
      column<&ManifestFile::added_snapshot_id>(503, "added_snapshot_id", kLong, {.required_since = 1}),
      column<&ManifestFile::added_files>(504, "added_files_count", kInt, kCount),
      column<&ManifestFile::existing_files>(505, "existing_files_count", kInt, kCount),
      column<&ManifestFile::deleted_files>(506, "deleted_files_count", kInt, kCount),
      column<&ManifestFile::added_rows>(512, "added_rows_count", kLong, kCount),
      column<&ManifestFile::existing_rows>(513, "existing_rows_count", kLong, kCount),
      column<&ManifestFile::deleted_rows>(514, "deleted_rows_count", kLong, kCount),
      column<&ManifestFile::partitions>(507, "partitions", {}, kBulky),
      column<&ManifestFile::key_metadata>(519, "key_metadata", kBytes),
      column<&ManifestFile::first_row_id>(520, "first_row_id", kLong, {.since = 3}),
  });
};

namespace {

std::string schema_json(std::span<const ManifestFile> manifests, int format) {
  std::vector<std::string> unknown;
  for (const ManifestFile& manifest : manifests) {
    for (const UnknownField& field : manifest.unknown) {
      if (std::ranges::find(unknown, *field.definition) == unknown.end()) unknown.push_back(*field.definition);
    }
  }
  const std::string summaries =
      R"({"type":"array","element-id":508,"items":)" + record_json<FieldSummary>("r508", format, {}, {}) + '}';
  return record_json<ManifestFile>("manifest_file", format, field_json(507, "partitions", summaries, false), unknown);
}

avro::FileMetadata file_metadata(const ManifestListOptions& options) {
  avro::FileMetadata metadata{
      {"format-version", std::to_string(options.format_version)},
      {"snapshot-id", std::to_string(options.snapshot_id)},
      {"parent-snapshot-id", options.parent_snapshot_id ? std::to_string(*options.parent_snapshot_id) : "null"},
  };
  if (options.format_version >= 2) metadata["sequence-number"] = std::to_string(options.sequence_number);
  if (options.format_version >= 3) metadata["first-row-id"] = std::to_string(options.first_row_id);
  return metadata;
}

/// Fills in the values that are known only at commit.
Result<> assign(ManifestFile& manifest, const ManifestListOptions& options, std::int64_t& next_row_id) {
  const bool holds_data = manifest.content == ManifestContent::data;
  if (options.format_version == 1 && !holds_data) return unwritable("format 1 has no delete manifests");
  for (std::int64_t* number : {&manifest.sequence_number, &manifest.min_sequence_number}) {
    if (*number != kUnassignedSequenceNumber) continue;
    if (manifest.added_snapshot_id != options.snapshot_id) return unwritable("a new manifest is of another snapshot");
    *number = options.sequence_number;
  }
  if (options.format_version < 3 || !holds_data || manifest.first_row_id) return Unit{};
  manifest.first_row_id = next_row_id;
  for (const auto& rows : {manifest.added_rows, manifest.existing_rows}) {
    if (!rows || *rows < 0 || __builtin_add_overflow(next_row_id, *rows, &next_row_id)) {
      return unwritable("a manifest has no valid row count");
    }
  }
  return Unit{};
}

}  // namespace

struct ManifestListReader::State : RecordReader<ManifestFile> {
  using RecordReader::RecordReader;
};

ManifestListReader::ManifestListReader(Projection projection) : state_(std::make_unique<State>(projection)) {}
ManifestListReader::~ManifestListReader() = default;

void ManifestListReader::feed(std::string_view chunk) { state_->container.feed(chunk); }
Result<std::optional<ManifestFile>> ManifestListReader::next() { return state_->next(); }
Result<> ManifestListReader::finish() const { return state_->finish(); }

Result<WrittenManifestList> write_manifest_list(std::span<const ManifestFile> manifests,
                                                const ManifestListOptions& options) {
  TRY(check_format_version(options.format_version));
  const std::string json = schema_json(manifests, options.format_version);
  TRY_LET(const avro::Schema schema, avro::Schema::parse(json, avro::Schema::Definitions::keep));
  avro::ContainerWriter container(json, options.codec, file_metadata(options));
  std::int64_t next_row_id = options.first_row_id;
  for (ManifestFile manifest : manifests) {
    TRY(assign(manifest, options, next_row_id));
    TRY(write_record(container, schema, manifest));
  }
  TRY_LET(std::string bytes, container.finish());
  return WrittenManifestList{std::move(bytes), next_row_id - options.first_row_id};
}

}  // namespace firn::iceberg
