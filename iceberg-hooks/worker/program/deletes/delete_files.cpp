#include "deletes/delete_files.h"

#include <arrow/buffer.h>
#include <arrow/util/string.h>
#include <parquet/column_reader.h>
#include <parquet/exception.h>
#include <parquet/file_reader.h>

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "firn/iceberg/puffin.h"

namespace firn::iceberg::worker {
namespace {

constexpr std::int64_t kBatchRows = 4096;

bool has_format(const DataFile& file, std::string_view format) {
  return arrow::internal::AsciiEqualsCaseInsensitive(file.format, format);
}

arrow::Status check_plain(const DataFile& file) {
  if (file.key_metadata && !file.key_metadata->empty()) return arrow::Status::NotImplemented("it is encrypted");
  return arrow::Status::OK();
}

/// Finds a top-level column by its field id, or by name if it has none.
arrow::Result<int> find_column(const parquet::SchemaDescriptor& schema, std::int32_t id, std::string_view name,
                               parquet::Type::type type) {
  for (int index = 0; index < schema.num_columns(); ++index) {
    const parquet::schema::Node& root = *schema.GetColumnRoot(index);
    if (root.field_id() >= 0 ? root.field_id() != id : root.name() != name) continue;
    if (root.is_primitive() && !root.is_repeated() && schema.Column(index)->physical_type() == type) return index;
    return arrow::Status::Invalid("the column ", name, " has the wrong type");
  }
  return arrow::Status::Invalid("it has no column ", name);
}

/// Reads between 1 and `rows` values. Byte arrays are valid until the next call.
template <class Reader, class Value>
arrow::Result<std::int64_t> read_values(parquet::ColumnReader& column, std::int64_t rows, Value* into) {
  std::int16_t levels[kBatchRows];
  std::int64_t values = 0;
  const std::int64_t read = static_cast<Reader&>(column).ReadBatch(rows, levels, nullptr, into, &values);
  if (read <= 0) return arrow::Status::Invalid("a column has fewer rows than its row group");
  if (values != read) return arrow::Status::Invalid("it has a null path or position");
  return read;
}

/// False if `visit` ended the scan.
arrow::Result<bool> scan_row_group(parquet::RowGroupReader& group, int path_column, int position_column,
                                   const DeleteVisitor& visit) {
  const auto path_reader = group.Column(path_column), position_reader = group.Column(position_column);
  std::vector<parquet::ByteArray> paths(kBatchRows);
  std::vector<std::int64_t> positions(kBatchRows);
  for (std::int64_t left = group.metadata()->num_rows(); left > 0;) {
    ARROW_ASSIGN_OR_RAISE(const std::int64_t rows, read_values<parquet::ByteArrayReader>(
                                                       *path_reader, std::min(left, kBatchRows), paths.data()));
    for (std::int64_t filled = 0; filled < rows;) {
      ARROW_ASSIGN_OR_RAISE(const std::int64_t read,
                            read_values<parquet::Int64Reader>(*position_reader, rows - filled, &positions[filled]));
      filled += read;
    }
    for (std::int64_t row = 0; row < rows; ++row) {
      if (positions[row] < 0) return arrow::Status::Invalid("it has a negative position");
      if (!visit(std::string_view(paths[row]), positions[row])) return false;
    }
    left -= rows;
  }
  if (path_reader->HasNext()) return arrow::Status::Invalid("a column has more rows than its row group");
  return true;
}

arrow::Status scan(const DataFile& file, Host& host, const DeleteVisitor& visit) try {
  if (!has_format(file, "parquet")) {
    return arrow::Status::NotImplemented("its format is ", file.format, ", and only Parquet is supported");
  }
  ARROW_RETURN_NOT_OK(check_plain(file));
  ARROW_ASSIGN_OR_RAISE(auto source, host.open(file.path, file.size_bytes));
  parquet::ReaderProperties properties;
  properties.enable_buffered_stream();
  properties.set_buffer_size(1 << 20);
  properties.set_page_checksum_verification(true);
  const auto reader = parquet::ParquetFileReader::Open(std::move(source), properties);
  const parquet::SchemaDescriptor& schema = *reader->metadata()->schema();
  ARROW_ASSIGN_OR_RAISE(const int path, find_column(schema, kDeletePathId, "file_path", parquet::Type::BYTE_ARRAY));
  ARROW_ASSIGN_OR_RAISE(const int position, find_column(schema, kDeletePositionId, "pos", parquet::Type::INT64));
  bool more = true;
  for (int group = 0; more && group < reader->metadata()->num_row_groups(); ++group) {
    ARROW_ASSIGN_OR_RAISE(more, scan_row_group(*reader->RowGroup(group), path, position, visit));
  }
  return arrow::Status::OK();
} catch (const parquet::ParquetStatusException& thrown) {
  return thrown.status();
} catch (const parquet::ParquetException& thrown) {
  return arrow::Status::Invalid(thrown.what());
}

}  // namespace

arrow::Status unreadable(const DataFile& file, const arrow::Status& problem) {
  if (problem.ok() || problem.IsCancelled()) return problem;
  std::string_view message = problem.message();
  while (message.ends_with('.') || message.ends_with('\n')) message.remove_suffix(1);
  return problem.WithMessage("The delete file ", file.path, " cannot be read: ", message, ".");
}

bool is_deletion_vector(const DataFile& file) { return has_format(file, "puffin"); }

arrow::Status scan_position_deletes(const DataFile& file, Host& host, const DeleteVisitor& visit) {
  return unreadable(file, scan(file, host, visit));
}

arrow::Result<RowSet> VectorReader::read(const DataFile& vector, std::int64_t data_rows) {
  auto rows = decode(vector, data_rows);
  if (!rows.ok()) return unreadable(vector, rows.status());
  return rows;
}

arrow::Result<RowSet> VectorReader::decode(const DataFile& vector, std::int64_t data_rows) {
  ARROW_RETURN_NOT_OK(check_plain(vector));
  const std::int64_t offset = vector.content_offset.value_or(-1), length = vector.content_size_bytes.value_or(-1);
  if (offset < 0 || length < 0 || offset > std::numeric_limits<std::int64_t>::max() - length) {
    return arrow::Status::Invalid("the deletion vector has no valid offset and size");
  }
  if (length > kDeletionVectorBytesMax) return arrow::Status::Invalid("the deletion vector is larger than 64 MiB");
  if (vector.record_count > data_rows) return arrow::Status::Invalid("it deletes more rows than its data file has");
  if (!file_ || path_ != vector.path || size_bytes_ < offset + length) {
    path_ = vector.path;
    size_bytes_ = std::max(vector.size_bytes, offset + length);
    file_.reset();
    ARROW_ASSIGN_OR_RAISE(file_, host_.open(path_, size_bytes_));
  }
  ARROW_ASSIGN_OR_RAISE(const auto blob, file_->ReadAt(offset, length, true));
  if (blob->size() != length) return arrow::Status::Invalid("the deletion vector lies outside the file");
  const auto bitmap = unframe_deletion_vector(std::string_view(*blob));
  if (!bitmap) return arrow::Status::Invalid(bitmap.error().message);
  return RowSet::parse(*bitmap, vector.record_count);
}

}  // namespace firn::iceberg::worker
