#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <boost/json/parse.hpp>
#include <memory>
#include <random>
#include <vector>

#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/metadata_file.h"
#include "planner.h"

namespace firn::iceberg::compaction {

inline constexpr UnixMs kSecond = 1000, kMinute = 60 * kSecond, kMidnight = UnixMs{20'000} * 1440 * kMinute;

/// A table's metadata and live files, without any stored file. A snapshot's id is its sequence number.
struct ModelTable {
  UnixMs now = kMidnight;
  std::int64_t sequence_number = 0;
  std::shared_ptr<const TableMetadata> metadata = std::make_shared<const TableMetadata>(
      *TableMetadata::create(json::parse(R"({"schema":{"type":"struct","fields":[]}})").as_object(),
                             {"11111111-2222-3333-4444-555555555555", "s3://b/t", now}));
  std::vector<LiveFile> files;
  std::uint64_t files_made = 0;
  CompactionOptions options{.writer_pause = std::chrono::minutes(4)};
  HoldRecord record;
  TableNotes notes;
  std::shared_ptr<const View> view;  ///< The last plan points into it.

  void apply(std::string_view updates) {
    auto next = metadata->apply(json::parse(fmt::format("[{}]", updates)).as_array(), "previous.json", now);
    if (next.value()) metadata = std::make_shared<const TableMetadata>(**std::move(next));
  }

  void set_ref(std::string_view name, std::string_view type, std::int64_t id) { apply(ref_update(name, type, id)); }

  static std::string ref_update(std::string_view name, std::string_view type, std::int64_t id) {
    return fmt::format(R"({{"action":"set-snapshot-ref","ref-name":"{}","type":"{}","snapshot-id":{}}})", name, type,
                       id);
  }

  void commit(std::string_view summary, UnixMs time) {
    ++sequence_number;
    apply(fmt::format(R"({{"action":"add-snapshot","snapshot":{{"snapshot-id":{0},"sequence-number":{0},"schema-id":0,
                      "parent-snapshot-id":{1},"timestamp-ms":{2},"manifest-list":"list","summary":{{{3}}}}}}},{4})",
                      sequence_number, sequence_number - 1, time, summary,
                      ref_update("main", "branch", sequence_number)));
  }

  void add_file(std::uint64_t partition, std::int64_t bytes) {
    files.push_back({.id = {1, ++files_made},
                     .partition = {2, partition},
                     .size_bytes = bytes,
                     .records = 1,
                     .sequence_number = sequence_number,
                     .file_sequence_number = sequence_number,
                     .snapshot_id = sequence_number});
  }

  void append(int count = 1, std::uint64_t partition = 0, std::int64_t bytes = 1000) {
    commit(R"("operation":"append")", now);
    for (int i = 0; i < count; ++i) add_file(partition, bytes);
  }

  void overwrite(std::uint64_t partition = 0) {
    commit(R"("operation":"overwrite","deleted-data-files":"1")", now);
    add_file(partition, 1000);
  }

  void compact(const std::vector<Bin>& bins) {
    commit(fmt::format(R"("operation":"replace","firn.job":"compact","{}":"{}")", kOriginalTimeKey, now),
           compaction_time(*metadata, true));
    for (const Bin& bin : bins) {
      for (const Input& input : bin)
        std::erase_if(files, [&](const LiveFile& each) { return each.id == input.file->id; });
      add_file(bin.front().file->partition.low, sum_of(files_of(bin), &LiveFile::size_bytes));
    }
  }

  /// Returns whether the record has changed.
  bool see(Sighting::Kind kind, std::string client = "job", UnixMs missed_ms = 0) {
    const HoldRecord before = record;
    const UnixMs commit_ms = kind == Sighting::Kind::attempt ? now - missed_ms : metadata->history().log.back().time();
    record.note({kind, std::move(client), "", now, sequence_number, sequence_number, commit_ms});
    return record != before;
  }

  Holds holds(bool manual = false) const { return find_holds(*metadata, record, options, manual, now); }

  Plan plan(bool manual = false) {
    const auto manifest = std::make_shared<ManifestIndex>();
    manifest->files = files;
    for (LiveFile& file : manifest->files) file.manifest = manifest.get();
    view =
        std::make_shared<const View>(metadata, &metadata->history().snapshots.back().as_object(), Manifests{manifest});
    Plan made = make_plan({*view, options, notes, manual, now, {}, holds(manual)});
    notes.held_since = made.held_since;
    notes.planned_at = now;
    return made;
  }
};

/// Runs `property` with the seeds from 0 to `count`.
template <class Property>
void for_seeds(unsigned count, const Property& property) {
  for (unsigned seed = 0; seed < count && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    std::mt19937 random(seed);
    property([&random](int bound) { return static_cast<int>(random() % static_cast<unsigned>(bound)); });
  }
}

}  // namespace firn::iceberg::compaction
