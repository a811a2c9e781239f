#include "contents/file_statistics.h"

#include <algorithm>
#include <bit>
#include <boost/json/array.hpp>
#include <cstddef>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "contents/partition_fields.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/table_files.h"
#include "firn/objects/store.h"

namespace firn::iceberg {
namespace {

namespace json = boost::json;

/// About 400,000 partitions of one field.
constexpr std::size_t kPartitionBytesMax = 64 << 20;
/// A node of the map, without the values.
constexpr std::size_t kPartitionOverheadBytes = 128;
constexpr std::size_t kPartitionsListedMax = 1000;

/// Saturates, because a manifest can state any size.
void add(std::int64_t& sum, std::int64_t amount) {
  sum += std::clamp<std::int64_t>(amount, 0, std::numeric_limits<std::int64_t>::max() - sum);
}

struct FileCount {
  std::int64_t files = 0, bytes = 0;

  void count(std::int64_t size_bytes) {
    ++files;
    add(bytes, size_bytes);
  }
};

struct Totals {
  FileCount data, deletes;
  std::int64_t records = 0, tiered_bytes = 0;

  void count(const DataFile& file, bool tiered) {
    if (file.content != FileContent::data) return deletes.count(file.content_size_bytes.value_or(file.size_bytes));
    data.count(file.size_bytes);
    add(records, file.record_count);
    if (tiered) add(tiered_bytes, file.size_bytes);
  }

  json::object describe() const {
    return {{"data_files", data.files},      {"data_bytes", data.bytes},      {"records", records},
            {"delete_files", deletes.files}, {"delete_bytes", deletes.bytes}, {"tiered_bytes", tiered_bytes}};
  }
};

std::size_t memory_bytes(const PartitionKey& key) {
  std::size_t bytes = kPartitionOverheadBytes + key.second.capacity() * sizeof(PartitionValue);
  for (const PartitionValue& value : key.second) {
    if (const auto* text = std::get_if<std::string>(&value)) bytes += text->size();
  }
  return bytes;
}

std::string path_of(const PartitionFields::Texts& texts) {
  std::string path;
  for (const auto& [name, text] : texts) path += (path.empty() ? "" : "/") + name + '=' + text.value_or("null");
  return path;
}

/// Sums up files. No I/O.
class Tally {
 public:
  explicit Tally(const TableMetadata& table) : fields_(table) {}

  const PartitionFields& fields() const { return fields_; }

  /// `tier` is empty for a local file.
  void count(std::int32_t spec_id, DataFile file, const std::string& tier) {
    totals_.count(file, !tier.empty());
    if (file.content == FileContent::data) {
      const auto size_bytes = static_cast<std::uint64_t>(std::max<std::int64_t>(file.size_bytes, 0));
      sizes_[std::bit_floor(size_bytes)].count(file.size_bytes);
      if (!tier.empty()) tiers_[tier].count(file.size_bytes);
    }
    if (has_too_many_partitions()) return;
    const auto [partition, is_new] = partitions_.try_emplace(fields_.key_of(spec_id, std::move(file.partition)));
    partition->second.count(file, !tier.empty());
    if (is_new) partition_bytes_ += memory_bytes(partition->first);
  }

  /// Frees the partitions, which takes too long for an io thread.
  json::object finish(const PartitionQuery& query) {
    json::object out = totals_.describe();
    json::array sizes, tiers;
    for (const auto& [from, count] : sizes_) {
      sizes.push_back(json::object{{"from_bytes", from}, {"files", count.files}, {"bytes", count.bytes}});
    }
    for (const auto& [tier, count] : tiers_) {
      tiers.push_back(json::object{{"tier", tier}, {"files", count.files}, {"bytes", count.bytes}});
    }
    out["sizes"] = std::move(sizes);
    out["tiers"] = std::move(tiers);
    out["partitions"] = describe_partitions(query);
    partitions_.clear();
    return out;
  }

 private:
  using Partitions = std::map<PartitionKey, Totals>;
  using Selection = std::vector<const Partitions::value_type*>;

  bool has_too_many_partitions() const { return partition_bytes_ > kPartitionBytesMax; }

  Selection select(const PartitionQuery& query) const {
    Selection selected;
    for (const auto& partition : partitions_) {
      if (query.filter.empty() || path_of(fields_.texts(partition.first)).find(query.filter) != std::string::npos) {
        selected.push_back(&partition);
      }
    }
    std::ranges::reverse(selected);
    if (query.order == PartitionOrder::value) return selected;
    std::ranges::stable_sort(selected, std::greater(), [&](const auto* partition) {
      const FileCount& data = partition->second.data;
      return query.order == PartitionOrder::data_files ? data.files : data.bytes;
    });
    return selected;
  }

  json::object describe_partitions(const PartitionQuery& query) const {
    json::object out;
    if (has_too_many_partitions()) {
      out["error"] = "The table has too many partitions to list.";
      return out;
    }
    Selection selected = select(query);
    out["count"] = partitions_.size();
    out["matches"] = selected.size();
    selected.resize(std::min(selected.size(), kPartitionsListedMax));
    json::array& rows = out["rows"].emplace_array();
    for (const auto* partition : selected) {
      json::object row = partition->second.describe();
      row["spec_id"] = partition->first.first;
      json::array& values = row["values"].emplace_array();
      for (const auto& [name, text] : fields_.texts(partition->first)) {
        values.push_back(json::object{{"name", name}, {"value", text ? json::value(*text) : json::value()}});
      }
      rows.push_back(std::move(row));
    }
    return out;
  }

  const PartitionFields fields_;
  Totals totals_;
  std::map<std::uint64_t, FileCount> sizes_;  // By the size rounded down to a power of two.
  std::map<std::string, FileCount> tiers_;
  Partitions partitions_;
  std::size_t partition_bytes_ = 0;
};

/// The tier of each entry's file. Empty if the file is local, missing or in another bucket.
Task<std::vector<std::string>> find_tiers(const TableJob& job, const std::vector<ManifestEntry>& entries) {
  std::vector<std::string> keys, tiers(entries.size());
  std::vector<std::size_t> positions;
  for (std::size_t position = 0; position < entries.size(); ++position) {
    const auto key = key_of(job, entries[position].file.path);
    if (!key || !entries[position].live()) continue;
    keys.emplace_back(*key);
    positions.push_back(position);
  }
  CO_TRY_LET(const TableFiles files, co_await find_files(job, keys));
  for (std::size_t i = 0; i < files.size(); ++i) {
    if (const auto& file = files[i]) tiers[positions[i]] = file->tier;
  }
  co_return tiers;
}

struct Scan {
  const TableJob& job;
  Tally& tally;
  bool bucket_has_tiers = false;

  Task<> count(std::int32_t spec_id, std::vector<ManifestEntry> entries) const {
    CO_TRY(co_await job.control.checkpoint());
    std::vector<std::string> tiers(entries.size());
    if (bucket_has_tiers) {
      CO_TRY_LET(tiers, co_await find_tiers(job, entries));
    }
    const std::function<Result<>()> work = [&] {
      for (std::size_t i = 0; i < entries.size(); ++i) {
        if (entries[i].live()) tally.count(spec_id, std::move(entries[i].file), tiers[i]);
      }
      return Unit{};
    };
    co_return co_await run_charged(job, work);
  }
};

Task<> scan_snapshot(const TableJob& job, const SnapshotFiles& snapshot, Tally& tally) {
  CO_TRY_LET(const metadata::BucketUsage usage, co_await job.store.metadata().usage(job.bucket.id));
  const Scan scan{job, tally, usage.tiered_versions != 0};
  CO_TRY_LET(const auto manifests, co_await read_manifest_list(job, snapshot, Projection::scalars));
  for (const ManifestFile& manifest : manifests) {
    const std::int32_t spec_id = manifest.partition_spec_id;
    const Projection projection = tally.fields().is_partitioned(spec_id) ? Projection::all : Projection::scalars;
    const std::function<Task<>(std::vector<ManifestEntry>)> batch = std::bind_front(&Scan::count, &scan, spec_id);
    CO_TRY(co_await read_manifest(job, manifest, projection, batch));
  }
  co_return Unit{};
}

}  // namespace

Task<json::object> file_statistics(const TableJob& job, const TableMetadata& table, const PartitionQuery& query) {
  std::optional<Tally> tally;
  std::optional<SnapshotFiles> current;
  const std::function<Result<>()> prepare = [&] {
    tally.emplace(table);
    for (SnapshotFiles& snapshot : table.snapshots()) {
      if (snapshot.id == table.current_snapshot_id()) current = std::move(snapshot);
    }
    return Unit{};
  };
  CO_TRY(co_await run_charged(job, prepare));
  if (current) CO_TRY(co_await scan_snapshot(job, *current, tally.value()));
  const std::function<Result<json::object>()> finish = [&] { return tally.value().finish(query); };
  CO_TRY_LET(json::object out, co_await run_charged(job, finish));
  out["snapshot_id"] = current ? json::value(current->id) : json::value();
  co_return out;
}

}  // namespace firn::iceberg
