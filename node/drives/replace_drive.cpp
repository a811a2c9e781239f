#include "drives/replace_drive.h"

#include <algorithm>
#include <bit>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>

#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/refusal.h"
#include "firn/base/spelled.h"
#include "firn/maintenance/owed_shards.h"
#include "firn/node/storage.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

using State = volume::DriveInspection::State;

/// Between looks for drives that are missing; longer where one can't be opened.
constexpr std::chrono::seconds kMissingPause{5}, kMissingPauseMax{60};
/// The end of the process is noticed so soon.
constexpr std::chrono::seconds kMissingTick{1};
/// A drive that fails once more within this time is left to the operator.
constexpr std::chrono::hours kRelapse{1};

Result<> check_directory(const FoundDirectory& found, const volume::DriveIdentity& expected) {
  const std::string path = found.path.string();
  if (found.failure) return denial(path + ": " + found.failure->detail);
  if (found.unmounted) return denial(path + " is empty and not mounted as the other drives are");
  if (found.inspection.state == State::foreign) return denial(path + " holds something else");
  if (found.inspection.state == State::absent) return denial(path + " is not there");
  if (found.inspection.state == State::empty) return {};
  const auto& identity = *found.inspection.identity;
  if (identity.cluster != expected.cluster) return denial(path + " is a drive of another cluster");
  if (identity.index != expected.index) {
    return denial(path + " is " + spelled(identity.index) + " of this cluster");
  }
  return {};
}

/// The map has this very drive in.
bool is_in_use(const metadata::MapRecord& map, const volume::DriveIdentity& identity) {
  const auto* recorded = find_drive(map, identity.index);
  return recorded != nullptr && !recorded->out && recorded->uuid == identity.drive;
}

/// The drive that is in this directory now: it may have been pulled out, and another mounted in its place.
boost::asio::awaitable<std::optional<Uuid>> drive_in(Runtime& runtime, volume::Disk& disk,
                                                     const std::string& directory) {
  const std::vector<std::filesystem::path> paths(1, directory);
  const auto found = co_await look_at_drives(runtime, disk, paths);
  co_return is_drive(found.front()) ? std::optional(found.front().inspection.identity->drive) : std::nullopt;
}

/// Whether enough shards are elsewhere than on these drives. One that moves may be on either of two.
bool is_readable(const volume::StripeSet& set, erasure::ShardMask missing, const std::set<DriveIndex>& without) {
  for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
    const auto from = set.moves_from(shard);
    const bool lost = without.contains(set.members[shard]) || (from && without.contains(*from));
    if (lost) missing |= erasure::ShardMask{1} << shard;
  }
  return std::popcount(missing) <= set.shape.parity;
}

using Extents = std::vector<metadata::DegradedExtent>;

/// Whether the list has such an extent. `page` gives those after an extent.
Task<bool> has_extent(std::function<Task<Extents>(ExtentId, std::size_t)> page,
                      std::function<bool(const metadata::DegradedExtent&)> is_such) {
  constexpr std::size_t kPage = 1'000;
  ExtentId after;
  for (bool more = true; more;) {
    CO_TRY_LET(const Extents extents, co_await page(after, kPage));
    if (std::ranges::any_of(extents, is_such)) co_return true;
    more = extents.size() == kPage;
    if (more) after = extents.back().extent;
  }
  co_return false;
}

/// What is on the drive can still be read: one record is asked for.
boost::asio::awaitable<bool> gives_back(std::shared_ptr<volume::DriveService> drive) {
  if (!drive) co_return false;
  const auto first = co_await drive->list({}, 1);
  if (!first || first->empty()) co_return false;
  const auto record = co_await drive->read(first->front().key, {});
  co_return record || record.code() == Errc::corrupt || record.code() == Errc::not_found;
}

/// One that takes no writes any more may have what is nowhere else while other drives are missing.
Task<> check_not_needed(Storage& storage, std::shared_ptr<volume::Drive> drive) {
  const bool readable = co_await gives_back(drive);
  if (!readable) co_return Unit{};
  const auto map = storage.volumes().map();
  std::set<DriveIndex> lost;
  std::string first;
  for (const auto& [index, entry] : map->drives) {
    if (index == drive->index() || map->is_in(index)) continue;
    const bool answers = co_await gives_back(storage.find_service(index));
    if (answers) continue;
    lost.insert(index);
    first += (first.empty() ? "replace or bring back " : ", ") + spelled(index);
  }
  CO_TRY_LET(const bool needed, co_await is_needed(storage.metadata(), map, drive->index(), std::move(lost)));
  if (!needed) co_return Unit{};
  co_return denial(spelled(drive->index()) + " can still be read, and some objects can't be without it: " + first +
                   (first.empty() ? "" : ", and ") + "wait until repair has caught up");
}

}  // namespace

Task<bool> is_needed(metadata::Client& metadata, std::shared_ptr<const volume::ClusterMap> map, DriveIndex drive,
                     std::set<DriveIndex> lost) {
  std::set<DriveIndex> lost_then = lost;
  lost_then.insert(drive);
  const auto needs_it = [&](SetId id, erasure::ShardMask missing) {
    const auto* const set = map->find_set(id);
    return set != nullptr && is_readable(*set, missing, lost) && !is_readable(*set, missing, lost_then);
  };
  for (const auto& [id, set] : map->sets) {
    if (!needs_it(id, 0)) continue;  // Then only extents that lack shards already do: below.
    const auto page = [&, id = id](ExtentId after, std::size_t limit) {
      return metadata.list_extents(id, after, limit);
    };
    const auto is_such = [&, id = id](const auto& extent) { return needs_it(id, extent.missing); };
    CO_TRY_LET(const bool found, co_await has_extent(page, is_such));
    if (found) co_return true;
  }
  const auto page = [&](ExtentId after, std::size_t limit) { return metadata.list_degraded(after, limit); };
  const auto is_such = [&](const auto& extent) { return needs_it(extent.set, extent.missing); };
  co_return co_await has_extent(page, is_such);
}

Task<> Storage::take_drive(DriveIndex index, std::filesystem::path directory) {
  if (taking_a_drive_) co_return client_error(Errc::conditional_request_conflict, "another drive is being taken");
  if (!background_.enter()) co_return error(Errc::cancelled, "stopping");
  const Gate::Pass pass(background_);
  taking_a_drive_ = true;
  auto taken = co_await exchange_drive(index, std::move(directory));
  taking_a_drive_ = false;
  co_return taken;
}

Task<> Storage::exchange_drive(DriveIndex index, std::filesystem::path directory) {
  const auto* planned = find_place(index);
  if (planned == nullptr) co_return no_such_drive(index);
  if (cluster_ && is_anothers(keeper_->current(), index, cluster_->own())) {
    co_return denial(spelled(index) + " is another node's");
  }
  DrivePlan::Place place = *planned;
  if (!directory.empty()) place.path = config::absolute_directory(directory.native());
  if (place.path.empty()) co_return denial("there is no directory for this drive: name one");
  std::vector<std::filesystem::path> directories;
  for (const auto& other : plan_.places) {
    if (other.index == index || other.path.empty()) continue;
    if (other.path != place.path) {
      directories.push_back(other.path);
    } else if (find_drive(other.index)) {
      co_return denial(place.path.string() + " stands for another drive");
    }
  }
  directories.push_back(place.path);
  const auto found = co_await look_at_drives(runtime_, *disk_, directories);
  const FoundDirectory& here = found.back();
  CO_TRY(check_directory(here, {.cluster = plan_.cluster, .index = index}));
  const bool is_drive = here.inspection.state == State::drive;
  const auto before = find_drive(index);
  const bool same = before && is_drive && here.inspection.identity->drive == before->identity().drive;
  // One that was put out, and is well again, is taken as it is.
  const bool returns = same && !is_in_use(keeper_->current(), before->identity());
  if (before && !before->fenced() && !returns &&
      co_await drive_in(runtime_, *disk_, before->directory()) == before->identity().drive) {
    co_return denial(spelled(index) + " is in use and well" + missing_drives());
  }
  if (before && !same) CO_TRY(co_await check_not_needed(*this, before));
  place.action = is_drive ? DrivePlan::Action::open : DrivePlan::Action::format;
  if (is_drive) place.added = was_added(here);
  keeper_->put_out(index, error(Errc::drive_out, "replaced by the operator"));
  CO_TRY(co_await keeper_->change([index](MapChange& change) { change.put_out(index); }));
  // One that only did not answer for a while, or lost its index, still has its part of the metadata.
  const bool recovers = same && before->may_recover();
  if (before && !place.added && !recovers) node_->drive_failed(index);
  co_await close_drive(index);
  for (auto& other : plan_.places) {
    if (other.path == place.path) other.path.clear();  // It was only thought to stand for that one.
  }
  auto& now = *find_place(index);
  now.path = place.path;
  now.added = place.added;
  co_return co_await open_drive(std::move(place));
}

Error Storage::no_such_drive(DriveIndex index) const {
  if (!cluster_) return denial("there is no " + spelled(index));
  if (owner_of(keeper_->current(), index) != cluster_->own()) return denial("this node has no " + spelled(index));
  return denial(spelled(index) + " of this node is " + std::string(kNotNamed) +
                ": name its directory there, or an empty one in its place, and start firnd again");
}

/// Those that the operator may have meant: "; missing: drive 2 (not there), …", or nothing.
std::string Storage::missing_drives() {
  std::string missing;
  for (const auto index : drives_of_node(keeper_->current(), cluster_ ? cluster_->own() : NodeId{})) {
    const auto drive = find_drive(index);
    if (drive && !drive->fenced()) continue;
    const auto* place = find_place(index);
    const std::string why = drive ? "failed" : place == nullptr ? std::string(kNotNamed) : place->why;
    missing += (missing.empty() ? "; missing: " : ", ") + spelled(index) + (why.empty() ? "" : " (" + why + ")");
  }
  return missing;
}

boost::asio::awaitable<void> Storage::close_drive(DriveIndex index) {
  const auto drive = find_drive(index);
  if (!drive) co_return;
  volumes_->connect(index, nullptr);
  if (cluster_) cluster_->withdraw(index);
  {
    const std::lock_guard lock(drives_mutex_);
    drives_.erase(index);
  }
  // A failed drive can't be flushed; what matters is that it is let go.
  if (const auto stopped = co_await drive->stop(); !stopped) {
    log::warn("closing {}: {}", spelled(index), stopped.error().detail);
  }
}

Task<> Storage::open_drive(DrivePlan::Place place) {
  DrivePlan one{.cluster = plan_.cluster, .shape = plan_.shape, .drives = plan_.drives};
  one.places.push_back(std::move(place));
  CO_TRY(co_await format_drives(runtime_, *disk_, one));
  auto options = drive_options();
  options.stopping = [this] { return closing(); };
  CO_TRY_LET(auto opened, co_await open_drives(runtime_, *disk_, one, std::move(options)));
  if (opened.empty()) co_return denial(one.places[0].why);
  const auto [index, drive] = *opened.begin();
  if (cluster_) co_await measure(opened);
  {
    const std::lock_guard lock(drives_mutex_);
    drives_.insert_or_assign(index, drive);
  }
  volumes_->connect(index, drive);
  if (cluster_) cluster_->serve(drive);
  if (!one.places[0].added) node_->drive_returned(index, drive->directory());
  CO_TRY(co_await sweep_what_came_back(std::move(opened)));
  co_return co_await admit_drive(index, drive->identity().drive);
}

/// What the start went without: a drive that was mounted too late, or had no space to be opened, is taken once it is
/// well, and so is one that was fenced for what may pass. An empty directory is not, but where a cluster's node has one
/// for a drive that is missing.
boost::asio::awaitable<void> Storage::take_missing() {
  const Gate::Pass pass(background_);
  if (!placed_late_.empty()) co_await take_placed();
  boost::asio::steady_timer timer(runtime_.io(0));
  auto pause = kMissingPause;
  std::map<DriveIndex, std::chrono::steady_clock::time_point> taken_back;  // After they were fenced.
  for (auto waited = pause * 0; !closing(); waited += kMissingTick) {
    timer.expires_after(kMissingTick);
    co_await timer.async_wait(boost::asio::use_awaitable);
    if (waited < pause || taking_a_drive_) continue;
    waited = pause * 0;
    const auto places = plan_.places;  // A copy: some may be retired meanwhile.
    for (const auto& place : places) {
      if (place.path.empty() || closing()) continue;
      const auto now = std::chrono::steady_clock::now();
      const auto fenced = find_drive(place.index);
      if (fenced) {
        const auto before = taken_back.find(place.index);
        const bool again = before != taken_back.end() && now - before->second < kRelapse;
        if (again || !fenced->may_be_reopened()) continue;
      }
      const bool returned = co_await has_returned(place);
      if (!returned) continue;
      log::info("{} is there now: {}", spelled(place.index), place.path.string());
      const auto taken = co_await take_drive(place.index, {});
      if (taken && fenced) taken_back[place.index] = now;
      pause = taken ? kMissingPause : std::min(2 * pause, kMissingPauseMax);
      if (!taken) warn_of_missing(place.index, taken.error().detail);
    }
  }
}

/// The very drive that the map expects is where it belongs.
boost::asio::awaitable<bool> Storage::has_returned(DrivePlan::Place place) {
  const auto there = co_await drive_in(runtime_, *disk_, place.path.native());
  const auto* const recorded = server::find_drive(keeper_->current(), place.index);
  const bool expected = recorded != nullptr && there == recorded->uuid;
  co_return expected;
}

/// Puts it in: at once if it is the drive that was there, else when what it owes is on the list.
Task<> Storage::admit_drive(DriveIndex index, Uuid uuid) {
  const auto drives = keeper_->current().drives;  // A copy: the map may change meanwhile.
  for (const auto& recorded : drives) {
    if (recorded.index != index) continue;
    if (recorded.uuid == uuid) {
      CO_TRY_LET(const bool owes, co_await owes_its_list(metadata(), recorded));
      if (!owes) {
        co_await put_in_and_repair(index);
        co_return Unit{};
      }
    }
    CO_TRY(co_await note_replacement(metadata(), index, uuid));
    {
      const std::lock_guard lock(drives_mutex_);
      owing_.insert(index);
    }
    CO_TRY(co_await keeper_->change([index, uuid](MapChange& change) { change.replace(index, uuid); }));
    spawn_replacement(index);
    co_return Unit{};
  }
  co_return error(Errc::internal, "the cluster map has no such drive");
}

}  // namespace firn::server
