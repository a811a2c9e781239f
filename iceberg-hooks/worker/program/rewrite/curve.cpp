#include "curve.h"

#include <algorithm>
#include <array>
#include <random>
#include <utility>

#include "gather.h"
#include "origins.h"
#include "rewrite.h"
#include "scan.h"
#include "values.h"

namespace firn::iceberg::worker {
namespace rewriting {
namespace {

constexpr std::int64_t kQuantileSampleRows = 32'768;
constexpr std::size_t kSampledKeyBytesMax = 128;

unsigned __int128 start_of(std::string_view key) {
  std::array<std::uint64_t, 2> start{};
  key.copy(reinterpret_cast<char*>(start.data()), sizeof start);
  return static_cast<unsigned __int128>(__builtin_bswap64(start[0])) << 64 | __builtin_bswap64(start[1]);
}

/// By J. Skilling's method ("Programming the Hilbert curve", 2004). It changes `axes`.
std::uint64_t hilbert_index(std::span<std::uint32_t> axes) {
  for (std::uint32_t bit = 1U << (Curve::kRankBits - 1); bit > 1; bit >>= 1) {
    for (std::uint32_t& axis : axes) {
      // Reflects the lower bits of the first axis, or exchanges them with this one's. A branch would be mispredicted.
      const std::uint32_t reflected = (0U - ((axis & bit) != 0)) & (bit - 1);
      const std::uint32_t exchanged = (axes[0] ^ axis) & (bit - 1) & ~reflected;
      axes[0] ^= reflected | exchanged;
      axis ^= exchanged;
    }
  }
  std::uint64_t gray = 0;
  for (int bit = Curve::kRankBits - 1; bit >= 0; --bit) {
    for (const std::uint32_t axis : axes) gray = gray << 1 | (axis >> bit & 1);
  }
  for (int shift = 1; shift < 64; shift *= 2) gray ^= gray >> shift;
  return gray;
}

}  // namespace

Curve::Curve(std::span<const KeyField> fields, const Quantiles& quantiles) : fields_(fields), quantiles_(quantiles) {
  for (const std::vector<std::string>& keys : quantiles.fields) {
    std::ranges::transform(keys, std::back_inserter(starts_.emplace_back()), start_of);
  }
}

std::vector<std::uint32_t> Curve::ranks(std::size_t field, const Batch& batch) const {
  const Column keys = rewriting::encode_keys(batch, fields_.subspan(field, 1));
  const auto& starts = starts_[field];
  const auto& quantiles = quantiles_.fields[field];
  std::vector<std::uint32_t> found(batch.rows());
  for (std::size_t row = 0; row < found.size() && !starts.empty(); ++row) {
    const std::string_view key = keys.value(row).substr(0, kSampledKeyBytesMax);
    const auto start = start_of(key);
    std::size_t rank = 0;
    for (std::size_t left = starts.size(); left > 1; left -= left / 2) {
      rank += starts[rank + left / 2 - 1] < start ? left / 2 : 0;
    }
    rank += starts[rank] < start;
    if (key.size() > sizeof start && rank < starts.size() && starts[rank] == start) {
      rank = std::lower_bound(quantiles.begin() + static_cast<std::ptrdiff_t>(rank), quantiles.end(), key) -
             quantiles.begin();
    }
    found[row] = static_cast<std::uint32_t>(rank);
  }
  return found;
}

Column Curve::encode_keys(const Batch& batch) const {
  std::vector<std::vector<std::uint32_t>> by_field;
  for (std::size_t field = 0; field < fields_.size(); ++field) by_field.push_back(ranks(field, batch));
  const std::size_t key_bytes = (fields_.size() * kRankBits + 7) / 8;
  Column keys;
  std::array<std::uint32_t, kFieldsMax> axes{};
  for (std::size_t row = 0; row < batch.rows(); ++row) {
    for (std::size_t field = 0; field < fields_.size(); ++field) axes[field] = by_field[field][row];
    const std::uint64_t index = __builtin_bswap64(hilbert_index(std::span(axes).first(fields_.size())));
    keys.bytes.append(bytes_of(index).substr(sizeof index - key_bytes));
    keys.end_value();
  }
  return keys;
}

}  // namespace rewriting

arrow::Result<Quantiles> sample(const SampleTask& task, Host& host) {
  using namespace rewriting;
  ARROW_ASSIGN_OR_RAISE(const Table table, Table::parse(task.table, task.spec_id, {}));
  ARROW_ASSIGN_OR_RAISE(const Origins origins, Origins::of(task.inputs));
  std::vector<std::size_t> leaves;
  std::vector<KeyField> fields = table.sort_order;
  for (KeyField& field : fields) leaves.push_back(std::exchange(field.column, leaves.size()));
  Quantiles samples{std::vector<std::vector<std::string>>(fields.size())};
  if (fields.empty()) return samples;

  // Random gaps, because a fixed stride may fall in step with the data.
  std::minstd_rand random(static_cast<std::uint32_t>(origins.total()));
  std::uniform_int_distribution<std::int64_t> gap(1, 2 * (origins.total() / kQuantileSampleRows) + 1);
  std::int64_t next = 0;
  const BatchSink take = [&](Batch batch) {
    const std::int64_t rows = std::ssize(batch.origins);
    std::vector<RowRef> picked;
    for (; next < rows; next += gap(random)) picked.push_back({0, static_cast<std::uint32_t>(next)});
    next -= rows;
    const Batch chosen = gather(std::move(batch), picked);
    for (std::size_t i = 0; i < fields.size(); ++i) {
      const Column keys = encode_keys(chosen, std::span(fields).subspan(i, 1));
      for (std::size_t row = 0; row < chosen.rows(); ++row) {
        samples.fields[i].emplace_back(keys.value(row).substr(0, kSampledKeyBytesMax));
      }
    }
    return arrow::Status::OK();
  };
  for (const TaskInput& input : task.inputs) ARROW_RETURN_NOT_OK(scan_leaves(host, table, input.file, leaves, take));

  for (std::vector<std::string>& keys : samples.fields) {
    std::ranges::sort(keys);
    std::vector<std::string> quantiles;
    for (std::size_t part = 1; !keys.empty() && part < 1U << Curve::kRankBits; ++part) {
      quantiles.push_back(keys[(part * keys.size() - 1) >> Curve::kRankBits]);
    }
    keys = std::move(quantiles);
  }
  return samples;
}

}  // namespace firn::iceberg::worker
