#include "output.h"

#include <arrow/memory_pool.h>
#include <parquet/column_writer.h>
#include <parquet/file_writer.h>
#include <parquet/metadata.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "firn/iceberg/parquet/chunk_bounds.h"
#include "metrics.h"
#include "output_schema.h"
#include "physical_type.h"
#include "values.h"
#include "write_options.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;

/// The first rows decide which columns get a dictionary.
constexpr std::size_t kSampleRows = 20'000, kSampleBytes = 8 << 20;

/// Whether a dictionary and its indexes are smaller than the plain values. Arrow's writer does not check that.
bool dictionary_pays(std::span<const Batch> sample, std::size_t leaf) {
  std::size_t count = 0, distinct = 0, plain_bytes = 0, dictionary_bytes = 0;
  for (const Batch& batch : sample) count += batch.columns[leaf].values();
  std::vector<std::size_t> hashes(std::bit_ceil(2 * count + 1));  // Open addressing. 0 is a free slot.
  for (const Batch& batch : sample) {
    const Column& column = batch.columns[leaf];
    for (std::size_t i = 0, values = column.values(); i < values; ++i) {
      const std::string_view value = column.value(i);
      const std::size_t size = value.size() + (column.width == 0 ? 4 : 0);
      plain_bytes += size;
      if (i > 0 && value == column.value(i - 1)) continue;
      const std::size_t hash = std::max<std::size_t>(std::hash<std::string_view>{}(value), 1);
      std::size_t slot = hash & (hashes.size() - 1);
      while (hashes[slot] != 0 && hashes[slot] != hash) slot = (slot + 1) & (hashes.size() - 1);
      if (std::exchange(hashes[slot], hash) != 0) continue;
      ++distinct;
      dictionary_bytes += size;
    }
  }
  return dictionary_bytes + count * std::bit_width(distinct) / 8 <= plain_bytes;
}

template <class T>
void write_column(const Column& column, parquet::TypedColumnWriter<T>& writer) {
  using Value = typename T::c_type;
  const auto write = [&](const Value* values) {
    writer.WriteBatch(std::ssize(column.definitions), column.definition_max > 0 ? column.definitions.data() : nullptr,
                      column.repeated ? column.repetitions.data() : nullptr, values);
  };
  if constexpr (std::is_same_v<Value, parquet::ByteArray> || std::is_same_v<Value, parquet::FLBA>) {
    std::vector<Value> values(column.values());
    for (std::size_t i = 0; i < values.size(); ++i) {
      const std::string_view value = column.value(i);
      values[i].ptr = reinterpret_cast<const std::uint8_t*>(value.data());
      if constexpr (std::is_same_v<Value, parquet::ByteArray>) values[i].len = static_cast<std::uint32_t>(value.size());
    }
    write(values.data());
  } else {
    write(reinterpret_cast<const Value*>(column.bytes.data()));
  }
}

template <class Real>
bool contains_nan(const Column& column) {
  for (std::size_t i = 0, count = column.values(); i < count; ++i) {
    if (std::isnan(load<Real>(column.value(i)))) return true;
  }
  return false;
}

/// Can hold back the end of the file, so that its footer can be edited.
class EditableSink final : public arrow::io::OutputStream {
 public:
  explicit EditableSink(std::shared_ptr<arrow::io::OutputStream> target) : target_(std::move(target)) {}

  /// Later writes go to the returned string, which `Close` sends.
  std::string& hold_back() {
    holds_back_ = true;
    return tail_;
  }

  using arrow::io::OutputStream::Write;
  Status Write(const void* data, std::int64_t bytes) override {
    if (!holds_back_) return target_->Write(data, bytes);
    tail_.append(static_cast<const char*>(data), bytes);
    return Status::OK();
  }
  arrow::Result<std::int64_t> Tell() const override {
    ARROW_ASSIGN_OR_RAISE(const std::int64_t sent, target_->Tell());
    return sent + std::ssize(tail_);
  }
  Status Close() override {
    if (!tail_.empty()) ARROW_RETURN_NOT_OK(target_->Write(std::exchange(tail_, {})));
    return target_->Close();
  }
  Status Abort() override { return target_->Abort(); }
  bool closed() const override { return target_->closed(); }

 private:
  std::shared_ptr<arrow::io::OutputStream> target_;
  std::string tail_;
  bool holds_back_ = false;
};

}  // namespace

struct Output::State {
  State(Host& task_host, const Table& table, Limits task_limits)
      : host(task_host), limits(task_limits), metrics(table) {}

  Status open() {
    for (int i = 0; i < schema.num_columns(); ++i) {
      if (options.dictionary_optional[i] && !dictionary_pays(sample, i)) {
        options.parquet.disable_dictionary(schema.Column(i)->path());
      }
    }
    ARROW_ASSIGN_OR_RAISE(auto target, host.create_output());
    sink = std::make_shared<EditableSink>(std::move(target));
    writer = parquet::ParquetFileWriter::Open(sink, root, options.parquet.memory_pool(&pool)->build());
    for (const Batch& batch : std::exchange(sample, {})) append(batch);
    return Status::OK();
  }

  void append(const Batch& batch) {
    if (!group) {
      group = writer->AppendBufferedRowGroup();
      ++groups;
      group_rows = 0;
      memory_at_start = pool.bytes_allocated();
    }
    for (int i = 0; i < schema.num_columns(); ++i) {
      parquet::ColumnWriter& column = *group->column(i);
      visit_physical(column.type(), [&]<class T>(T*) {
        write_column(batch.columns[i], static_cast<parquet::TypedColumnWriter<T>&>(column));
      });
      if ((column.type() == parquet::Type::FLOAT && contains_nan<float>(batch.columns[i])) ||
          (column.type() == parquet::Type::DOUBLE && contains_nan<double>(batch.columns[i]))) {
        chunks_with_nan[groups - 1].insert(i);
      }
    }
    group_rows += std::ssize(batch.origins);
    const auto open_pages = group->estimated_buffered_stats();
    const std::int64_t bytes = group->total_compressed_bytes() + group->total_compressed_bytes_written() +
                               open_pages.value_bytes + open_pages.dict_bytes;
    if (bytes >= options.row_group_bytes || group_rows >= options.row_group_rows ||
        pool.bytes_allocated() - memory_at_start >= limits.memory_bytes) {
      std::exchange(group, nullptr)->Close();
    }
  }

  /// Arrow's bounds ignore NaN. DuckDB, PyIceberg and ClickHouse would prune by them, and miss the rows with NaN.
  Status write_footer() {
    if (group) std::exchange(group, nullptr)->Close();
    std::string* const tail = chunks_with_nan.empty() ? nullptr : &sink->hold_back();
    writer->Close();
    if (!tail) return Status::OK();
    const Result<> removed = remove_chunk_bounds(*tail, chunks_with_nan);
    return removed ? Status::OK() : Status::Invalid(removed.error().message);
  }

  DataFile describe(std::int64_t size_bytes) const {
    const auto footer = writer->metadata();
    DataFile file{.format = "PARQUET", .record_count = footer->num_rows(), .size_bytes = size_bytes};
    std::vector<std::int64_t> column_bytes(schema.num_columns());
    file.split_offsets.emplace();
    for (int i = 0; i < footer->num_row_groups(); ++i) {
      const auto row_group = footer->RowGroup(i);
      const auto first = row_group->ColumnChunk(0);
      file.split_offsets->push_back(first->has_dictionary_page() ? first->dictionary_page_offset()
                                                                 : first->data_page_offset());
      for (int j = 0; j < schema.num_columns(); ++j)
        column_bytes[j] += row_group->ColumnChunk(j)->total_compressed_size();
    }
    metrics.describe(column_bytes, file);
    return file;
  }

  Host& host;
  Limits limits;
  Metrics metrics;
  arrow::ProxyMemoryPool pool{arrow::system_memory_pool()};
  std::shared_ptr<parquet::schema::GroupNode> root;
  parquet::SchemaDescriptor schema;
  WriteOptions options;

  std::vector<Batch> sample;  ///< The rows until the file is opened.
  std::size_t sample_rows = 0, sample_bytes = 0;

  std::shared_ptr<EditableSink> sink;
  std::unique_ptr<parquet::ParquetFileWriter> writer;
  parquet::RowGroupWriter* group = nullptr;
  std::int64_t group_rows = 0, memory_at_start = 0;
  std::size_t groups = 0;
  ChunkPositions chunks_with_nan;
};

Output::Output(std::unique_ptr<State> state) : state_(std::move(state)) {}
Output::Output(Output&&) noexcept = default;
Output::~Output() = default;

arrow::Result<Output> Output::create(Host& host, const Table& table, Limits limits) {
  auto state = std::make_unique<State>(host, table, limits);
  state->root = output_schema(table.root);
  state->schema.Init(state->root);
  ARROW_ASSIGN_OR_RAISE(state->options, WriteOptions::read(table, state->schema, limits.rows));
  return Output(std::move(state));
}

Status Output::write(Batch batch) {
  State& state = *state_;
  state.metrics.add(batch);
  if (state.writer) {
    state.append(batch);
    return Status::OK();
  }
  state.sample_rows += batch.rows();
  state.sample_bytes += batch.memory_bytes();
  state.sample.push_back(std::move(batch));
  return state.sample_rows < kSampleRows && state.sample_bytes < kSampleBytes ? Status::OK() : state.open();
}

arrow::Result<std::optional<DataFile>> Output::finish() {
  State& state = *state_;
  if (state.sample_rows == 0) return std::optional<DataFile>();
  if (!state.writer) ARROW_RETURN_NOT_OK(state.open());
  ARROW_RETURN_NOT_OK(state.write_footer());
  ARROW_ASSIGN_OR_RAISE(const std::int64_t size_bytes, state.sink->Tell());
  ARROW_RETURN_NOT_OK(state.sink->Close());
  return std::optional(state.describe(size_bytes));
}

}  // namespace firn::iceberg::worker::rewriting
