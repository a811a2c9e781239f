#include "scan.h"

#include <arrow/buffer.h>
#include <arrow/io/memory.h>
#include <arrow/memory_pool.h>
#include <parquet/exception.h>
#include <parquet/file_reader.h>
#include <parquet/metadata.h>
#include <strings.h>

#include <algorithm>
#include <memory>
#include <numeric>
#include <utility>
#include <variant>
#include <vector>

#include "leaf_reader.h"
#include "projection.h"
#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;

constexpr std::size_t kBatchRows = 4096;
constexpr std::size_t kBatchBytes = 4 << 20;
/// Smaller files take one request.
constexpr std::int64_t kWholeFileBytesMax = 8 << 20;
/// Larger files are read through buffers of this size in all.
constexpr std::int64_t kStreamBytes = 8 << 20;
/// The pages and dictionaries of all columns. Beyond that, columns take turns to decode their share of `kSlabBytes`.
constexpr std::int64_t kPageBytesMax = 64 << 20;
constexpr std::size_t kSlabBytes = 32 << 20;
/// A column whose pages are larger stays open, since it would decompress them again at every turn.
constexpr std::int64_t kSuspendedPageBytesMax = 8 << 20;

std::optional<std::string> stored_value(const Type& type, const PartitionValue& value) {
  const auto* bytes = std::get_if<std::string>(&value);
  if (is_integral(type)) {
    std::optional<Int128> number;
    if (bytes && type.kind == Kind::decimal) number = from_big_endian(*bytes);
    if (std::holds_alternative<std::int64_t>(value) && type.kind != Kind::decimal)
      number = std::get<std::int64_t>(value);
    std::string stored(type.width, '\0');
    return number && store_integral(type, *number, stored.data()) ? std::optional(stored) : std::nullopt;
  }
  if (const auto* real = std::get_if<double>(&value)) {
    if (type.kind == Kind::float32) return std::string(bytes_of(static_cast<float>(*real)));
    if (type.kind == Kind::float64) return std::string(bytes_of(*real));
  }
  if (const auto* flag = std::get_if<bool>(&value); flag && type.kind == Kind::boolean) return std::string(1, *flag);
  if (!bytes) return std::nullopt;
  if (type.kind == Kind::string || type.kind == Kind::binary) return *bytes;
  if ((type.kind == Kind::uuid || type.kind == Kind::fixed) && bytes->size() == type.width) return *bytes;
  return type.kind == Kind::uuid ? parse_value(type, *bytes) : std::nullopt;
}

arrow::Result<PartitionConstants> partition_constants(const Table& table, const DataFile& file) {
  PartitionConstants constants;
  for (const auto& [id, index] : table.identity_partitions) {
    const auto leaf = table.find_flat_leaf(id);
    if (!leaf) continue;
    if (index >= file.partition.size()) return Status::Invalid("the partition does not match its spec");
    constants[id] = stored_value(table.leaves[*leaf].type, file.partition[index]);
    if (!constants[id] && !std::holds_alternative<std::monostate>(file.partition[index])) {
      return Status::Invalid("the partition value of column '", table.leaves[*leaf].name, "' has the wrong type");
    }
  }
  return constants;
}

class FileScan {
 public:
  FileScan(const Table& table, std::span<const std::size_t> leaves) : table_(table), leaves_(leaves) {}

  Status open(Host& host, const DataFile& file) {
    if (::strcasecmp(file.format.c_str(), "parquet") != 0) return Status::Invalid("the file is not in Parquet format");
    if (file.key_metadata) return Status::Invalid("the file is encrypted");
    ARROW_ASSIGN_OR_RAISE(auto source, host.open(file.path, file.size_bytes));
    parquet::ReaderProperties properties(&pages_);
    properties.set_page_checksum_verification(true);
    if (file.size_bytes <= kWholeFileBytesMax) {
      ARROW_ASSIGN_OR_RAISE(auto whole, source->ReadAt(0, file.size_bytes));
      source = std::make_shared<arrow::io::BufferReader>(std::move(whole));
    } else {
      properties.enable_buffered_stream();
      properties.set_buffer_size(std::clamp<std::int64_t>(kStreamBytes / std::ssize(leaves_), 16 << 10, 1 << 20));
    }
    reader_ = parquet::ParquetFileReader::Open(std::move(source), properties);
    ARROW_RETURN_NOT_OK(check_row_count(file.record_count));

    const bool data = file.content == FileContent::data;
    ARROW_ASSIGN_OR_RAISE(const auto partition, data ? partition_constants(table_, file) : PartitionConstants());
    ARROW_ASSIGN_OR_RAISE(sources_, project(table_, *reader_->metadata()->schema(), partition));
    for (const std::size_t leaf : leaves_) {
      if (data || sources_[leaf].conversion) continue;
      return Status::Invalid("the equality delete file lacks its key column '", table_.leaves[leaf].name, "'");
    }
    return Status::OK();
  }

  /// Leaves `batch` empty at the end of the file.
  Status next(Batch& batch) {
    const std::size_t bytes = std::max<std::size_t>(kBatchBytes / leaves_.size(), 4 << 10);
    while (rows_left_ == 0) {
      for (LeafReader& column : columns_) {
        ARROW_ASSIGN_OR_RAISE(const std::size_t extra, column.fill(1, bytes));
        if (extra > 0) return Status::Invalid("a column has more rows than its row group");
      }
      if (next_group_ == reader_->metadata()->num_row_groups()) return Status::OK();
      open_next_group();
    }
    std::size_t rows = std::min<std::size_t>(kBatchRows, rows_left_);
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      ARROW_ASSIGN_OR_RAISE(const std::size_t available, fill(i, rows, bytes));
      if (available == 0) return Status::Invalid("a column has fewer rows than its row group");
      rows = std::min(rows, available);
    }
    batch.columns.reserve(columns_.size());
    for (LeafReader& column : columns_) batch.columns.push_back(column.take(rows));
    batch.origins.resize(rows);
    std::iota(batch.origins.begin(), batch.origins.end(), position_);
    position_ += std::ssize(batch.origins);
    rows_left_ -= std::ssize(batch.origins);
    return Status::OK();
  }

 private:
  arrow::Result<std::size_t> fill(std::size_t column, std::size_t rows, std::size_t bytes) {
    const std::int64_t before = pages_.bytes_allocated();
    ARROW_ASSIGN_OR_RAISE(std::size_t available, columns_[column].fill(rows, bytes));
    std::int64_t& held = page_bytes_[column];
    held += pages_.bytes_allocated() - before;
    if (pages_.bytes_allocated() <= kPageBytesMax || held == 0 || held > kSuspendedPageBytesMax) return available;
    ARROW_ASSIGN_OR_RAISE(available, columns_[column].fill(rows_left_, kSlabBytes / columns_.size()));
    columns_[column].suspend();
    held = 0;
    return available;
  }

  Status check_row_count(std::int64_t expected) const {
    std::int64_t total = 0;
    for (int i = 0; i < reader_->metadata()->num_row_groups(); ++i) {
      const std::int64_t rows = reader_->metadata()->RowGroup(i)->num_rows();
      if (rows < 0 || __builtin_add_overflow(total, rows, &total)) return Status::Invalid("the footer is malformed");
    }
    if (total == expected) return Status::OK();
    return Status::Invalid("the file has ", total, " rows, but its manifest entry says ", expected);
  }

  void open_next_group() {
    columns_.clear();
    group_ = reader_->RowGroup(next_group_++);
    rows_left_ = group_->metadata()->num_rows();
    if (rows_left_ == 0) return;
    page_bytes_.assign(leaves_.size(), 0);
    columns_.reserve(leaves_.size());
    for (const std::size_t leaf : leaves_) columns_.emplace_back(table_.leaves[leaf], sources_[leaf], *group_);
  }

  const Table& table_;
  std::span<const std::size_t> leaves_;
  arrow::ProxyMemoryPool pages_{arrow::system_memory_pool()};
  std::unique_ptr<parquet::ParquetFileReader> reader_;
  std::vector<LeafSource> sources_;
  std::shared_ptr<parquet::RowGroupReader> group_;
  std::vector<LeafReader> columns_;
  std::vector<std::int64_t> page_bytes_;  ///< The share of each column in `pages_`.
  int next_group_ = 0;
  std::int64_t rows_left_ = 0, position_ = 0;
};

/// Runs a step that reads `file`, and names the file in its error.
Status reading(const DataFile& file, const std::function<Status()>& step) {
  Status status;
  try {
    status = step();
  } catch (const parquet::ParquetStatusException& error) {
    status = error.status();
  } catch (const parquet::ParquetException& error) {
    status = Status::Invalid(error.what());
  }
  if (status.ok() || status.IsOutOfMemory()) return status;
  return status.WithMessage("cannot read ", file.path, ": ", status.message());
}

}  // namespace

Status scan_leaves(Host& host, const Table& table, const DataFile& file, std::span<const std::size_t> leaves,
                   const BatchSink& sink) {
  FileScan scan(table, leaves);
  ARROW_RETURN_NOT_OK(reading(file, [&] { return scan.open(host, file); }));
  for (;;) {
    Batch batch;
    ARROW_RETURN_NOT_OK(reading(file, [&] { return scan.next(batch); }));
    if (batch.rows() == 0) return Status::OK();
    ARROW_RETURN_NOT_OK(sink(std::move(batch)));
  }
}

Status scan_rows(Host& host, const Table& table, const DataFile& file, const BatchSink& sink) {
  std::vector<std::size_t> all(table.leaves.size());
  std::iota(all.begin(), all.end(), 0);
  return scan_leaves(host, table, file, all, sink);
}

}  // namespace firn::iceberg::worker::rewriting
