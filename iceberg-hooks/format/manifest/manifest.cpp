#include "firn/iceberg/manifest.h"

#include <algorithm>

#include "firn/base/json_reader.h"
#include "manifest/partition.h"
#include "manifest/records.h"

namespace firn::iceberg {

template <>
struct EnumRange<FileContent> {
  static constexpr auto kLast = FileContent::equality_deletes;
};
template <>
struct EnumRange<EntryStatus> {
  static constexpr auto kLast = EntryStatus::deleted;
};

#define FIRN_COLUMN_MAP(key, value, type)                                                           \
  R"({"type":"array","logicalType":"map","items":{"type":"record","name":"k)" #key "_v" #value      \
  R"(","fields":[{"name":"key","type":"int","field-id":)" #key R"(},{"name":"value","type":")" type \
  R"(","field-id":)" #value "}]}}"

namespace {

constexpr std::int32_t kDataFileId = 2;
constexpr std::int32_t kPartitionId = 102;

/// Format 1 requires the field although nothing reads it.
void write_block_size(avro::Encoder& out, const avro::Type&, const DataFile&) { out.write_long(64 << 20); }

}  // namespace

template <>
struct Columns<DataFile> {
  static constexpr Usage kObsolete{.until = 0};
  static constexpr auto kColumns = std::to_array<Column<DataFile>>({
      column<&DataFile::content>(134, "content", kInt, {.since = 2, .required_since = 2}),
      column<&DataFile::path>(100, "file_path", kString, kAlways),
      column<&DataFile::format>(101, "file_format", kString, kAlways),
      column<&DataFile::partition>(kPartitionId, "partition", {}, kBulky),
      column<&DataFile::record_count>(103, "record_count", kLong, kAlways),
      column<&DataFile::size_bytes>(104, "file_size_in_bytes", kLong, kAlways),
      {105, "block_size_in_bytes", kLong, {.until = 1, .required_since = 1}, nullptr, write_block_size},
      column<&DataFile::column_sizes>(108, "column_sizes", FIRN_COLUMN_MAP(117, 118, "long"), kBulky),
      column<&DataFile::value_counts>(109, "value_counts", FIRN_COLUMN_MAP(119, 120, "long"), kBulky),
      column<&DataFile::null_value_counts>(110, "null_value_counts", FIRN_COLUMN_MAP(121, 122, "long"), kBulky),
      column<&DataFile::nan_value_counts>(137, "nan_value_counts", FIRN_COLUMN_MAP(138, 139, "long"), kBulky),
      column<&DataFile::lower_bounds>(125, "lower_bounds", FIRN_COLUMN_MAP(126, 127, "bytes"), kBulky),
      column<&DataFile::upper_bounds>(128, "upper_bounds", FIRN_COLUMN_MAP(129, 130, "bytes"), kBulky),
      column<&DataFile::key_metadata>(131, "key_metadata", kBytes),
      column<&DataFile::split_offsets>(132, "split_offsets", R"({"type":"array","items":"long","element-id":133})",
                                       kBulky),
      column<&DataFile::equality_ids>(135, "equality_ids", R"({"type":"array","items":"int","element-id":136})",
                                      {.since = 2, .bulky = true}),
      column<&DataFile::sort_order_id>(140, "sort_order_id", kInt),
      column<&DataFile::first_row_id>(142, "first_row_id", kLong, {.since = 3}),
      column<&DataFile::referenced_data_file>(143, "referenced_data_file", kString, {.since = 2}),
      column<&DataFile::content_offset>(144, "content_offset", kLong, {.since = 3}),
      column<&DataFile::content_size_bytes>(145, "content_size_in_bytes", kLong, {.since = 3}),
      {106, "file_ordinal", {}, kObsolete},
      {107, "sort_columns", {}, kObsolete},
      {111, "distinct_counts", {}, kObsolete},
  });
};

#undef FIRN_COLUMN_MAP

template <>
struct Columns<ManifestEntry> {
  static constexpr auto kColumns = std::to_array({
      column<&ManifestEntry::status>(0, "status", kInt, kAlways),
      column<&ManifestEntry::snapshot_id>(1, "snapshot_id", kLong, {.required_since = 1, .required_until = 1}),
      column<&ManifestEntry::sequence_number>(3, "sequence_number", kLong, {.since = 2}),
      column<&ManifestEntry::file_sequence_number>(4, "file_sequence_number", kLong, {.since = 2}),
      column<&ManifestEntry::file>(kDataFileId, "data_file", {}, kAlways),
  });
};

namespace {

template <class Record>
const avro::Field* find_field(const avro::Type& record, std::int32_t id) {
  for (const avro::Field& field : avro::non_null(record).fields) {
    if (const auto* found = find_column<Record>(field); found && found->id == id) return &field;
  }
  return nullptr;
}

const avro::Field* partition_field(const avro::Schema& schema) {
  const avro::Field* file = find_field<ManifestEntry>(schema.root(), kDataFileId);
  return file ? find_field<DataFile>(*file->type, kPartitionId) : nullptr;
}

template <class Record>
std::vector<std::string> unknown_definitions(const avro::Type& record) {
  std::vector<std::string> definitions;
  for (const avro::Field& field : avro::non_null(record).fields) {
    if (field.definition && !find_column<Record>(field)) definitions.push_back(*field.definition);
  }
  return definitions;
}

}  // namespace

struct ManifestReader::State {
  RecordReader<ManifestEntry> records;
  std::optional<std::int64_t> snapshot_id;
  std::int64_t sequence_number;
  std::optional<std::int64_t> next_row_id;
};

ManifestReader::ManifestReader(const ManifestFile& manifest, Projection projection)
    : state_(new State{RecordReader<ManifestEntry>(projection), manifest.added_snapshot_id, manifest.sequence_number,
                       manifest.first_row_id}) {}

ManifestReader::~ManifestReader() = default;

void ManifestReader::feed(std::string_view chunk) { state_->records.container.feed(chunk); }

Result<std::optional<ManifestEntry>> ManifestReader::next() {
  auto result = state_->records.next();
  if (!result || !*result) return result;
  ManifestEntry& entry = **result;
  if (!entry.snapshot_id) entry.snapshot_id = state_->snapshot_id;
  // Sequence number 0 marks a manifest of format 1, whose entries all have that number.
  if (entry.status == EntryStatus::added || state_->sequence_number == 0) {
    if (!entry.sequence_number) entry.sequence_number = state_->sequence_number;
    if (!entry.file_sequence_number) entry.file_sequence_number = state_->sequence_number;
  }
  // Deleted entries take no row ids: a manifest list reserves them for added and existing rows only.
  DataFile& file = entry.file;
  if (auto& next_id = state_->next_row_id;
      next_id && entry.live() && file.content == FileContent::data && !file.first_row_id) {
    file.first_row_id = *next_id;
    if (file.record_count < 0 || __builtin_add_overflow(*next_id, file.record_count, &*next_id)) {
      return client_error(Errc::corrupt, "invalid manifest: a record count is out of range");
    }
  }
  return result;
}

Result<> ManifestReader::finish() const { return state_->records.finish(); }

std::optional<std::string_view> ManifestReader::property(std::string_view key) const {
  const avro::FileMetadata& metadata = state_->records.container.metadata();
  const auto found = metadata.find(key);
  if (found == metadata.end()) return std::nullopt;
  return found->second;
}

Result<ManifestLayout> ManifestReader::layout() const {
  const avro::Schema* schema = state_->records.container.schema();
  const avro::Field* partition = schema ? partition_field(*schema) : nullptr;
  if (!partition || !partition->definition) {
    return client_error(Errc::corrupt, "invalid manifest: its partition type cannot be copied");
  }
  // A parsed value takes about 50 bytes, however short its text. A column has about six.
  constexpr std::ptrdiff_t kSchemaValuesMax = 1'000'000;
  const auto text = property("schema").value_or("");
  const auto starts_value = [](char each) { return each == ',' || each == '[' || each == '{'; };
  if (std::ranges::count_if(text, starts_value) > kSchemaValuesMax) {
    return client_error(Errc::entity_too_large, "invalid manifest: its table schema is too large");
  }
  // Java writes no header property with the id, so it is taken from the schema itself.
  const boost::json::value table_schema = parse_json(text);
  return ManifestLayout{
      .partition = *partition->definition,
      .unknown_entry_fields = unknown_definitions<ManifestEntry>(schema->root()),
      .unknown_file_fields =
          unknown_definitions<DataFile>(*find_field<ManifestEntry>(schema->root(), kDataFileId)->type),
      .schema_id = find_integer<std::int64_t>(table_schema, "schema-id"),
  };
}

struct ManifestWriter::State {
  int format_version;
  avro::Schema schema;
  avro::ContainerWriter container;
  PartitionSummary partitions;
  ManifestFile file;

  Result<> check(const ManifestEntry& entry) const {
    const bool is_data = entry.file.content == FileContent::data;
    if (is_data != (file.content == ManifestContent::data)) return unwritable("data and delete files are mixed");
    if (entry.file.record_count < 0) return unwritable("a record count is negative");
    if (entry.sequence_number.value_or(0) < 0) return unwritable("a sequence number is negative");
    if (entry.status != EntryStatus::added && (!entry.snapshot_id || (format_version > 1 && !entry.sequence_number))) {
      return unwritable("an existing or deleted entry needs its snapshot id and sequence number");
    }
    if (format_version < 3 && (entry.file.first_row_id || entry.file.content_offset)) {
      return unwritable("row ids and deletion vectors need format 3");
    }
    return Unit{};
  }

  /// The counts of files and rows with this status.
  std::pair<std::int32_t&, std::int64_t&> counts(EntryStatus status) {
    if (status == EntryStatus::added) return {*file.added_files, *file.added_rows};
    if (status == EntryStatus::existing) return {*file.existing_files, *file.existing_rows};
    return {*file.deleted_files, *file.deleted_rows};
  }
};

Result<std::unique_ptr<ManifestWriter>> ManifestWriter::create(const ManifestOptions& options) {
  const int format = options.format_version;
  const bool holds_data = options.content == ManifestContent::data;
  TRY(check_format_version(format));
  if (format == 1 && !holds_data) return unwritable("format 1 has no delete manifests");

  const ManifestLayout& layout = options.layout;
  const std::string file_json = record_json<DataFile>("r2", format, layout.partition, layout.unknown_file_fields);
  const std::string json = record_json<ManifestEntry>(
      "manifest_entry", format, field_json(kDataFileId, "data_file", file_json, true), layout.unknown_entry_fields);
  TRY_LET(avro::Schema schema, avro::Schema::parse(json, avro::Schema::Definitions::keep));
  const avro::Field* partition = partition_field(schema);
  if (!partition) return unwritable("the layout has no partition field");

  avro::FileMetadata metadata{
      {"schema", options.schema},
      {"schema-id", std::to_string(options.schema_id)},
      {"partition-spec", options.partition_spec},
      {"partition-spec-id", std::to_string(options.partition_spec_id)},
      {"format-version", std::to_string(format)},
  };
  if (format > 1) metadata["content"] = holds_data ? "data" : "deletes";
  ManifestFile file{.partition_spec_id = options.partition_spec_id,
                    .content = options.content,
                    .sequence_number = kUnassignedSequenceNumber,
                    .min_sequence_number = kUnassignedSequenceNumber,
                    .added_snapshot_id = options.snapshot_id};
  file.added_files = file.existing_files = file.deleted_files = 0;
  file.added_rows = file.existing_rows = file.deleted_rows = 0;
  return std::unique_ptr<ManifestWriter>(new ManifestWriter(std::make_unique<State>(
      State{format, std::move(schema), avro::ContainerWriter(json, options.codec, std::move(metadata)),
            PartitionSummary(avro::non_null(*partition->type)), std::move(file)})));
}

ManifestWriter::ManifestWriter(std::unique_ptr<State> state) : state_(std::move(state)) {}
ManifestWriter::~ManifestWriter() = default;

Result<> ManifestWriter::add(const ManifestEntry& entry) {
  State& state = *state_;
  if (state.format_version == 1 && entry.status == EntryStatus::added && !entry.snapshot_id) {
    ManifestEntry stated = entry;  // Format 1 has no inheritance.
    stated.snapshot_id = state.file.added_snapshot_id;
    return add(stated);
  }
  TRY(state.check(entry));
  const auto [files, rows] = state.counts(entry.status);
  std::int64_t total_rows = 0;
  if (__builtin_add_overflow(rows, entry.file.record_count, &total_rows)) return unwritable("too many rows");
  TRY(write_record(state.container, state.schema, entry));

  ++files;
  rows = total_rows;
  state.partitions.add(entry.file.partition);
  std::int64_t& lowest = state.file.min_sequence_number;
  if (entry.live() && entry.sequence_number &&
      (lowest == kUnassignedSequenceNumber || *entry.sequence_number < lowest)) {
    lowest = *entry.sequence_number;
  }
  return Unit{};
}

std::uint64_t ManifestWriter::size_bytes() const { return state_->container.size_bytes(); }

Result<WrittenManifest> ManifestWriter::finish() {
  TRY_LET(std::string bytes, state_->container.finish());
  state_->file.length_bytes = std::ssize(bytes);
  state_->file.partitions = state_->partitions.summaries();
  return WrittenManifest{std::move(bytes), std::move(state_->file)};
}

std::optional<std::string_view> stated_delete_target(const DataFile& deletes) {
  if (deletes.referenced_data_file) return *deletes.referenced_data_file;
  constexpr std::int32_t kFilePathColumn = 2147483546;
  const std::string* lower = find_statistic(deletes.lower_bounds, kFilePathColumn);
  const std::string* upper = find_statistic(deletes.upper_bounds, kFilePathColumn);
  // Equal bounds of the default length may be a truncated path.
  constexpr std::size_t kTruncatedBytes = 16;
  if (lower && upper && *lower == *upper && lower->size() > kTruncatedBytes) return *lower;
  return std::nullopt;
}

}  // namespace firn::iceberg
