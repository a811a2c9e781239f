#include <bit>
#include <boost/asio/steady_timer.hpp>
#include <boost/json/array.hpp>

#include "admin_status.h"
#include "firn/admin/admin.h"
#include "firn/base/gather.h"
#include "firn/maintenance/fsck.h"
#include "firn/maintenance/unreadable_objects.h"
#include "firn/node/background_jobs.h"

namespace firn::server {
namespace {

/// Extents listed at once; each is read whole, so the list is no cost.
constexpr std::size_t kBatch = 100;

struct ExtentsVerified {
  std::uint64_t extents = 0;
  std::uint64_t bytes = 0;
  std::uint64_t damaged = 0;     ///< At least one shard bad or missing on a drive that is in; recorded for repair.
  std::uint64_t unreadable = 0;  ///< Fewer than k good shards.
  std::uint64_t short_of_a_drive = 0;        ///< A shard belongs on a drive that is out.
  std::vector<ExtentId> unreadable_extents;  ///< Those of `unreadable`, up to kUnreadableExtentsMax.
  boost::json::array details;
};

std::string spelled(const metadata::DegradedExtent& extent, erasure::ShardMask bad, int shards) {
  std::string text = "extent " + to_string(extent.extent) + " of set " + std::to_string(extent.set.value) + ": ";
  text += std::popcount(bad) == shards ? "all shards" : "shards";
  for (int shard = 0; shard < shards && std::popcount(bad) != shards; ++shard) {
    if ((bad >> shard & 1U) != 0) text += " " + std::to_string(shard);
  }
  return text + " bad or missing";
}

/// The shards that are bad; none when nobody needs the extent any more.
Task<erasure::ShardMask> bad_shards(Node& node, const metadata::DegradedExtent& extent, int shards) {
  const volume::ExtentPart part{extent.extent, extent.set, extent.extent_bytes, {0, extent.extent_bytes}};
  const auto bad = co_await node.services().volumes.verify(part);
  if (bad.code() != Errc::not_found) co_return bad;
  std::vector<ExtentId> asked(1, extent.extent);
  CO_TRY_LET(const auto needed, co_await node.services().metadata.needed(std::move(asked)));
  co_return needed[0] ? (erasure::ShardMask{1} << shards) - 1 : 0;
}

/// One extent's shards against each other. What is bad is recorded, so that repair does it. A drive that is out is
/// counted by that: recording its shards too would rebuild all of it when it comes back.
Task<> verify_extent(Node& node, metadata::DegradedExtent extent, ExtentsVerified& verified) {
  const auto map = node.services().volumes.map();
  const auto* set = map->find_set(extent.set);
  if (set == nullptr) co_return error(Errc::internal, "an extent of a set that is not in the map");
  const int shards = set->shape.total();
  CO_TRY_LET(const auto bad, co_await bad_shards(node, extent, shards));
  ++verified.extents;
  verified.bytes += extent.extent_bytes;
  const erasure::ShardMask out = map->shards_out(*set);
  const erasure::ShardMask damaged = bad & ~out;
  verified.short_of_a_drive += out != 0 ? 1 : 0;
  if (shards - std::popcount(bad) < set->shape.data) {
    ++verified.unreadable;
    if (verified.unreadable_extents.size() < kUnreadableExtentsMax) {
      verified.unreadable_extents.push_back(extent.extent);
    }
  } else if (damaged != 0) {
    ++verified.damaged;
  }
  if (damaged == 0) co_return Unit{};
  if (verified.details.size() < kDetailsMax) verified.details.emplace_back(spelled(extent, damaged, shards));
  extent.missing = damaged;
  std::vector<metadata::DegradedExtent> one;
  one.push_back(extent);
  co_return co_await node.services().metadata.mark_missing(std::move(one));
}

Task<ExtentsVerified> verify_extents(Node& node) {
  ExtentsVerified verified;
  const auto map = node.services().volumes.map();
  for (const auto& [id, set] : map->sets) {
    ExtentId after;
    for (;;) {
      CO_TRY_LET(const auto extents, co_await node.services().metadata.list_extents(id, after, kBatch));
      for (const auto& extent : extents) {
        if (node.state().closing()) co_return error(Errc::cancelled, "stopping");
        CO_TRY(co_await verify_extent(node, extent, verified));
        after = extent.extent;
      }
      if (extents.size() < kBatch) break;
    }
  }
  co_return verified;
}

/// Repair records reported damage in the background. The count includes a scrub's findings only after that.
Task<metadata::UnreadableCount> count_after_reports(Node& node) {
  constexpr std::chrono::seconds kTimeout{10};
  constexpr std::chrono::milliseconds kPollInterval{20};
  const auto deadline = std::chrono::steady_clock::now() + kTimeout;
  boost::asio::steady_timer timer(node.runtime().io(0));
  while (node.jobs().repair().progress().reports_pending > 0) {
    if (node.state().closing() || std::chrono::steady_clock::now() > deadline) co_return Errc::request_timeout;
    timer.expires_after(kPollInterval);
    co_await timer.async_wait(boost::asio::use_awaitable);
  }
  co_return co_await metadata::count_unreadable(node.runtime(), node.services().metadata_node);
}

}  // namespace

boost::asio::awaitable<boost::json::object> Admin::unreadable_objects(std::vector<ExtentId> extents,
                                                                      std::uint64_t all) {
  const bool more = all > extents.size();
  const auto found = co_await find_unreadable_objects(node_.runtime(), node_.services().metadata, std::move(extents),
                                                      [this] { return node_.state().closing(); });
  if (!found) co_return boost::json::object{{"why_unknown", why(found.error())}};  // What was found took hours.
  boost::json::array names;
  for (const auto& name : found->names) names.emplace_back(name);
  co_return boost::json::object{{"count", found->count}, {"more", more}, {"names", std::move(names)}};
}

Task<boost::json::object> Admin::scrub(std::uint64_t bytes_per_second) {
  std::vector<Task<volume::ScrubReport>> tasks;
  std::vector<DriveIndex> scrubbed;
  const Drives drives = node_.services().drives.local();
  for (const auto& [index, drive] : drives) {
    tasks.push_back(drive->scrub(bytes_per_second));
    scrubbed.push_back(index);
  }
  const auto reports = co_await gather(node_.runtime(), std::move(tasks));
  boost::json::array rows;
  std::uint64_t damaged = 0;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    boost::json::object row{{"drive", scrubbed[i].value + std::uint64_t{1}}};
    if (reports[i]) {
      row["records"] = reports[i]->records;
      row["bytes"] = reports[i]->bytes;
      row["damaged"] = reports[i]->damaged;
      damaged += reports[i]->damaged;
    } else {
      row["error"] = std::string(to_string(reports[i].error().code));
    }
    rows.push_back(std::move(row));
  }
  boost::json::object result{{"damaged", damaged}, {"drives", std::move(rows)}};
  node_.jobs().repair().poke();
  const auto unreadable = co_await count_after_reports(node_);
  add_unreadable(result, unreadable);
  co_return result;
}

Task<boost::json::object> Admin::verify() {
  CO_TRY_LET(const auto metadata, co_await node_.services().metadata_node.verify());
  CO_TRY_LET(auto extents, co_await verify_extents(node_));
  node_.jobs().repair().poke();  // Also clears extents that have become readable again.
  boost::json::array details;
  for (const auto& line : metadata.details) details.emplace_back(line);
  auto objects = co_await unreadable_objects(std::move(extents.unreadable_extents), extents.unreadable);
  co_return boost::json::object{{"problems", metadata.problems + extents.damaged + extents.unreadable},
                                {"unreadable_objects", std::move(objects)},
                                {"metadata",
                                 {{"rows", metadata.rows},
                                  {"objects", metadata.objects},
                                  {"parts", metadata.parts},
                                  {"problems", metadata.problems},
                                  {"copies_repaired", metadata.copies_repaired},
                                  {"details", std::move(details)}}},
                                {"extents",
                                 {{"checked", extents.extents},
                                  {"bytes", extents.bytes},
                                  {"damaged", extents.damaged},
                                  {"unreadable", extents.unreadable},
                                  {"short_of_a_drive", extents.short_of_a_drive},
                                  {"details", std::move(extents.details)}}}};
}

Task<boost::json::object> Admin::fsck() {
  CO_TRY_LET(auto report, co_await run_fsck(node_.services()));
  node_.jobs().repair().poke();
  boost::json::array details, unchecked;
  for (const auto& line : report.details) details.emplace_back(line);
  for (const auto drive : report.unchecked_drives) unchecked.emplace_back(drive.value + std::uint64_t{1});
  auto objects = co_await unreadable_objects(std::move(report.unreadable_extents), report.unreadable);
  co_return boost::json::object{
      {"problems", report.missing_extents + report.unreadable},
      {"extents", report.extents},
      {"records", report.records},
      {"missing", {{"extents", report.missing_extents}, {"records", report.missing_records}}},
      {"unreadable", {{"extents", report.unreadable}}},
      {"unreadable_objects", std::move(objects)},
      {"orphaned",
       {{"extents", report.orphaned_extents}, {"records", report.orphaned_records}, {"bytes", report.orphaned_bytes}}},
      {"unchecked_drives", std::move(unchecked)},
      {"details", std::move(details)}};
}

Task<boost::json::object> Admin::backup(std::string file) {
  if (auto written = co_await node_.services().metadata_node.backup(file); !written) {
    if (written.code() == Errc::already_exists)
      co_return client_error(Errc::already_exists, file + " is there already");
    co_return std::move(written).error();
  }
  std::error_code ignored;
  co_return boost::json::object{{"file", file}, {"bytes", std::filesystem::file_size(file, ignored)}};
}

}  // namespace firn::server
