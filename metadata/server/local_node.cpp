#include "server/local_node.h"

#include <fcntl.h>

#include <algorithm>
#include <set>

#include "files/crash_point.h"
#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/base/try.h"
#include "firn/base/wait_on.h"
#include "log/raft_log.h"
#include "log/single_node_log.h"
#include "query/check.h"
#include "query/query.h"
#include "server/backup.h"
#include "server/barrier_wait.h"
#include "store/mirror_file_system.h"

namespace firn::metadata {
namespace {

/// RocksDB may begin a compaction while it opens, before `fit_blob_collection` has run.
double first_blob_collection_share(StateDirectory& state, const std::filesystem::path& drive, std::size_t copies) {
  std::uint64_t blob_bytes = 0;
  for (const std::string& name : state.list().value_or(std::vector<std::string>())) {
    if (name.ends_with(".blob")) blob_bytes += state.size(name).value_or(0);
  }
  std::error_code failure;
  const auto space = std::filesystem::space(drive, failure);
  return failure || space.available / copies >= blob_bytes ? kBlobCollectionShare : 0;
}

Result<std::unique_ptr<LogSet>> open_log_set(const Node::Options& options) {
  return LogSet::open({.drives = options.drives,
                       .drive_count = options.drive_count,
                       .losses = options.losses,
                       .is_preferred = options.is_preferred});
}

}  // namespace

Result<std::unique_ptr<Node>> Node::open(Runtime& runtime, Options options, Events events) {
  auto node = std::make_unique<LocalNode>(runtime, std::move(options), std::move(events));
  TRY(node->open());
  return std::unique_ptr<Node>(std::move(node));
}

Result<> Node::restore(Runtime& runtime, Options options, const std::filesystem::path& backup) {
  const Clock& clock = options.clock != nullptr ? *options.clock : system_clock_source();
  LocalNode node(runtime, std::move(options), {});
  return node.restore([&](RocksStore& store) { return read_backup(store, backup, {}, clock.now_unix_ms()); });
}

Result<Node::BackupSummary> Node::inspect_backup(const std::filesystem::path& backup) {
  return summarise_backup(backup);
}

Task<> Node::change_members(MemberChange, NodeId) {
  co_return error(Errc::invalid_request, "this server is not a cluster member");
}

Task<> Node::transfer_leadership(NodeId) { co_return Unit{}; }

LocalNode::LocalNode(Runtime& runtime, Options options, Events events)
    : runtime_(runtime),
      options_(std::move(options)),
      events_(std::move(events)),
      clock_(options_.clock != nullptr ? *options_.clock : system_clock_source()),
      reserve_(options_.reserve_bytes) {}

LocalNode::~LocalNode() { stop(); }

Result<> LocalNode::open() {
  TRY(lock_drives());
  TRY_LET(set_, open_log_set(options_));
  set_->on_drive_failed([this](DriveIndex drive, const Error& why) { drive_lost(drive, why); });
  for (const DriveIndex drive : set_->record().retired) unlock_drive(drive);
  if (set_->fresh()) TRY(clear_drives());
  TRY(open_from_any());
  start();
  return {};
}

/// Two processes on the same drives would be the end of both their logs.
Result<> LocalNode::lock_drives() {
  for (const Drive& drive : options_.drives) TRY(lock_drive(drive));
  return {};
}

Result<> LocalNode::lock_drive(const LogSet::Drive& drive) {
  const std::lock_guard lock(locks_mutex_);
  if (locks_.contains(drive.index)) return {};
  TRY(make_directories(drive.directory / "meta"));
  // Log and state contain object names and inline bodies, and some libraries create files with wider permissions.
  std::error_code ignored;
  std::filesystem::permissions(drive.directory / "meta", std::filesystem::perms::owner_all, ignored);
  TRY_LET(PosixFile file, PosixFile::open(drive.directory / "meta" / "lock", O_RDWR | O_CREAT));
  TRY(file.lock());
  locks_.insert_or_assign(drive.index, std::move(file));
  return {};
}

void LocalNode::unlock_drive(DriveIndex drive) {
  const std::lock_guard lock(locks_mutex_);
  locks_.erase(drive);
}

/// Removes the leftovers of an interrupted first start.
Result<> LocalNode::clear_drives() {
  for (const LogSet::Drive& drive : set_->living()) TRY(remove_copy(drive.directory));
  return {};
}

Result<> LocalNode::open_from_any() {
  const std::vector<LogSet::Drive> members = set_->present_members();
  Result<> opened = error(Errc::durability_unavailable, "no member of the log set is present");
  for (const LogSet::Drive& authority : members) {
    opened = open_from(authority, members);
    if (opened) opened = gather_members();
    if (opened) return {};
    log::error("metadata: cannot start from {}: {}", spelled(authority.index), opened.error().detail);
    close();
  }
  return opened;
}

Result<> LocalNode::open_from(const LogSet::Drive& authority, const std::vector<LogSet::Drive>& members) {
  TRY(prepare_log(members));
  TRY(open_state(authority));
  return open_log(members);
}

Result<> LocalNode::open_state(const LogSet::Drive& authority) {
  TRY_LET(std::unique_ptr<StateDirectory> directory, open_state_directory(state_path(authority.directory)));
  if (!set_->fresh() && !directory->size("CURRENT")) {
    return error(Errc::corrupt, "a member of the log set has no state");
  }
  const double share = first_blob_collection_share(*directory, authority.directory, set_->record().losses + 1U);
  mirror_ = std::make_unique<StateMirror>(
      std::vector<StateMirror::Member>{{authority.index, std::move(directory)}},
      StateMirror::Events{.lost = [this](DriveIndex drive, const Error& why) { return set_->drop(drive, why); },
                          .full = [this](DriveIndex drive) { return reserve_.release(drive); }});
  RocksStore::Options store{.directory = kMirroredDirectory,
                            .file_system = make_mirror_file_system(*mirror_),
                            .block_cache_bytes = options_.block_cache_bytes,
                            .memtable_bytes = options_.memtable_bytes,
                            .replaceable = is_cluster(),
                            .blob_collection_share = share,
                            .reserve_bytes = options_.reserve_bytes,
                            .background_jobs = options_.background_jobs};
  RocksStore::Events events{.files_changed =
                                [this] {
                                  if (Maintenance* maintenance = notified_.load()) maintenance->files_changed();
                                },
                            .heal =
                                [this](const std::string& detail) {
                                  StateGuard* guard = healer_.load();
                                  return guard != nullptr && guard->heal(detail);
                                }};
  TRY_LET(store_, RocksStore::open(std::move(store), std::move(events)));
  guard_ = std::make_unique<StateGuard>(*store_, *mirror_);
  healer_.store(guard_.get());
  TRY_LET(replica_, Replica::open(*store_, options_.group,
                                  {.failed = events_.failed,
                                   .batch_applied = [this] { batch_applied(); },
                                   .map_changed = events_.map_changed,
                                   .level_changed = options_.level_changed},
                                  known_level()));
  return {};
}

void LocalNode::batch_applied() {
  if (Maintenance* maintenance = notified_.load()) maintenance->batch_applied();
}

Result<> LocalNode::open_log(const std::vector<LogSet::Drive>& members) {
  std::vector<SingleNodeLog::Member> directories;
  for (const LogSet::Drive& drive : members) {
    TRY_LET(std::unique_ptr<LogDirectory> directory, open_log_directory(log_path(drive.directory)));
    directories.push_back({drive.index, std::move(directory)});
  }
  SingleNodeLog::Options options{.file_bytes = options_.log_file_bytes, .after_index = replica_->applied_index()};
  options.first_file_bytes = std::min(options.first_file_bytes, options.file_bytes);
  options.full = [this](DriveIndex drive) { return reserve_.release(drive); };
  const Replay replay = [this](std::uint64_t index, std::string_view entry) { return replica_->replay(index, entry); };
  TRY_LET(log_, SingleNodeLog::open(*set_, clock_, std::move(directories), std::move(options), replay));
  return {};
}

/// Returns the copied files. Retries if the source fails, which leaves one member fewer.
Result<std::vector<std::string>> LocalNode::fill_state(const LogSet::Drive& drive) {
  while (true) {
    TRY_LET(std::unique_ptr<StateDirectory> directory, open_state_directory(state_path(drive.directory)));
    Result<std::vector<std::string>> files = guard_->join({drive.index, std::move(directory)});
    if (files || files.code() != Errc::drive_out) return files;
  }
}

Result<> LocalNode::gather_members() {
  const std::vector<DriveIndex> with_log = log_->members();
  const DriveIndex authority = mirror_->members().front().drive;
  std::vector<DriveIndex> members;
  std::vector<std::pair<DriveIndex, Error>> failed;
  std::set<std::string> copied;
  for (const LogSet::Drive& drive : set_->living()) {
    if (std::ranges::find(with_log, drive.index) == with_log.end()) continue;
    if (drive.index != authority) {
      const auto files = fill_state(drive);
      // The authority can't be read: another one may be.
      if (files.code() == Errc::durability_unavailable) return files.error();
      if (!files) {
        failed.emplace_back(drive.index, files.error());
        continue;
      }
      copied.insert(files->begin(), files->end());
    }
    members.push_back(drive.index);
    reserve_.watch(drive.index, drive.directory);
  }
  const std::vector<StateMirror::Member> filled = mirror_->members();
  std::erase_if(members, [&](DriveIndex drive) {
    return std::ranges::find(filled, drive, &StateMirror::Member::drive) == filled.end();
  });
  if (members.empty()) return error(Errc::durability_unavailable, "no member of the log set can be used");
  const LogSetRecord before = set_->record();
  crash_point("start: before the record");
  if (may_begin()) TRY(set_->begin(members));
  crash_point("start: recorded");
  for (const auto& [drive, why] : failed) TRY(set_->drop(drive, why));
  for (const DriveIndex drive : before.members) {
    const bool reported = std::ranges::find(failed, drive, &std::pair<DriveIndex, Error>::first) != failed.end();
    const bool lives = std::ranges::any_of(set_->living(), [&](const auto& living) { return living.index == drive; });
    if (lives && !reported && std::ranges::find(members, drive) == members.end()) {
      TRY(set_->drop(drive, error(Errc::io_error, "its metadata log is unusable")));
    }
  }
  return guard_->trust_marks(copied);
}

void LocalNode::start() {
  maintenance_ = std::make_unique<Maintenance>(
      Maintenance::Parts{.set = *set_,
                         .log = *log_,
                         .store = *store_,
                         .mirror = *mirror_,
                         .guard = *guard_,
                         .reserve = reserve_,
                         .lock_drive = [this](const LogSet::Drive& drive) { return lock_drive(drive); },
                         .unlock_drive = [this](DriveIndex drive) { unlock_drive(drive); }},
      options_.log_kept_bytes_max);
  client_ = std::make_unique<LocalClient>(LocalClient::Parts{.runtime = runtime_,
                                                             .clock = command_clock(),
                                                             .time_is_known = [this] { return time_is_known(); },
                                                             .may_reset_time = [this] { return may_reset_time(); },
                                                             .log = *log_,
                                                             .replica = *replica_,
                                                             .store = *store_,
                                                             .reserve = reserve_,
                                                             .gatekeeper = gatekeeper_});
  if (events_.map_changed) {
    const Result<MapRecord> map = query::cluster_map(RocksReader(*store_, Wait::allowed));
    if (map) events_.map_changed(*map);
  }
  replica_->start();
  log_->start([this](std::vector<CommittedEntry> entries) { replica_->take(std::move(entries)); });
  notified_.store(maintenance_.get());
  maintenance_->start();
  maintenance_->look_for_members();
  // In a cluster the leader does it.
  if (!is_cluster()) client_->resume_sweeps();
}

void LocalNode::look_for_members() {
  if (Maintenance* maintenance = notified_.load()) maintenance->look_for_members();
}

void LocalNode::drive_lost(DriveIndex drive, const Error& why) {
  if (mirror_) mirror_->drop(drive);
  if (log_) log_->drive_left(drive);
  reserve_.forget(drive);
  unlock_drive(drive);
  look_for_members();
  if (events_.drive_failed) events_.drive_failed(drive, why);
  if (set_ && set_->broken() && events_.failed) events_.failed(error(Errc::durability_unavailable, why.detail));
}

void LocalNode::drive_returned(DriveIndex drive, std::filesystem::path directory) {
  maintenance_->drive_returned({drive, std::move(directory)});
}

Node::Status LocalNode::status() const {
  const Gatekeeper::Pass pass(accessors_);
  if (!pass) return {};
  const LogSetRecord record = set_->record();
  const ReplicatedLog::Status log = log_->status();
  Status status{.log_set = record.number,
                .members = record.members,
                .living = {},
                .applied_index = replica_->applied_index(),
                .persisted_index = maintenance_->persisted_index(),
                .log_bytes = log.retained_bytes,
                .copies_repaired = guard_->counts().copies_repaired,
                .full_size = false,
                .short_of_space = reserve_.short_of_space(),
                .failed = log.failed || replica_->failed() || set_->broken(),
                .feature_level = replica_->feature_level()};
  for (const LogSet::Drive& drive : set_->living()) status.living.push_back(drive.index);
  status.full_size = record.members.size() >= record.full_size(status.living.size());
  return status;
}

Task<> LocalNode::backup(std::filesystem::path file) {
  const Gatekeeper::Pass pass(gatekeeper_);
  if (!pass) co_return error(Errc::cancelled, "the metadata service is stopping");
  if (log_->reads_need_barrier()) CO_TRY(co_await await_read_barrier(*log_));
  const auto write = [&]() -> Result<> {
    const auto use = store_->use();
    if (!store_->is_open()) return error(Errc::durability_unavailable, "the metadata state is closed");
    const RocksReader reader = RocksReader::snapshot(*store_);
    return write_backup({&reader}, file);
  };
  co_return co_await run_blocking<Unit>(runtime_, write, Pool::long_tasks);
}

Result<std::unique_ptr<LocalNode::HeldState>> LocalNode::hold_state() {
  const Gatekeeper::Pass pass(gatekeeper_);
  if (!pass) return error(Errc::cancelled, "the metadata service is stopping");
  if (log_->reads_need_barrier()) TRY(wait_on(runtime_.io(0), await_read_barrier(*log_)));
  auto use = store_->use();
  if (!store_->is_open()) return error(Errc::durability_unavailable, "the metadata state is closed");
  std::unique_ptr<HeldState> held(
      new HeldState{Gatekeeper::Pass(gatekeeper_), std::move(use), RocksReader::snapshot(*store_)});
  if (!held->pass) return error(Errc::cancelled, "the metadata service is stopping");
  return held;
}

Task<> LocalNode::raise_level_to(std::uint32_t most) {
  const std::uint32_t level = std::min(most, known_level());
  if (replica_->feature_level() >= level) co_return Unit{};
  co_return co_await client_->raise_level(level);
}

Task<Node::VerifyReport> LocalNode::verify() {
  const Gatekeeper::Pass pass(gatekeeper_);
  if (!pass) co_return error(Errc::cancelled, "the metadata service is stopping");
  co_return co_await run_blocking<VerifyReport>(runtime_, [this] { return verify_now(); }, Pool::long_tasks);
}

Result<Node::VerifyReport> LocalNode::verify_now() {
  const auto use = store_->use();
  if (!store_->is_open()) return error(Errc::durability_unavailable, "the metadata state is closed");
  const std::uint64_t repaired_before = guard_->counts().copies_repaired;
  TRY(store_->hold_deletions());
  const Result<> read_back = guard_->read_back_all();
  TRY(store_->resume_deletions());
  TRY_LET(query::CheckReport found, query::check(RocksReader::snapshot(*store_)));
  VerifyReport report{.rows = found.rows,
                      .objects = found.objects,
                      .parts = found.parts,
                      .problems = found.problem_count,
                      .copies_repaired = guard_->counts().copies_repaired - repaired_before,
                      .details = std::move(found.problems)};
  if (!read_back) {
    ++report.problems;
    report.details.push_back(read_back.error().detail);
  }
  return report;
}

Result<> LocalNode::restore(const std::function<Result<>(RocksStore&)>& fill) {
  TRY(lock_drives());
  TRY_LET(set_, open_log_set(options_));
  if (!set_->fresh()) return error(Errc::already_exists, "the drives already contain metadata");
  TRY(clear_drives());
  const std::vector<LogSet::Drive> members = set_->present_members();
  TRY(prepare_log(members));
  TRY(open_state(members.front()));
  TRY(fill(*store_));
  TRY(store_->flush());
  // The log begins where the restored state ends.
  TRY_LET(replica_, Replica::open(*store_, options_.group, {}, known_level()));
  TRY(open_log(members));
  TRY(gather_members());
  TRY(guard_->read_back_all());
  return {};
}

void LocalNode::stop() {
  if (std::exchange(stopped_, true)) return;
  gatekeeper_.close();
  if (mirror_) mirror_->stop_waiting();
  if (log_) log_->stop();
  if (replica_) replica_->stop();
  notified_.store(nullptr);
  if (maintenance_) maintenance_->stop();
  if (store_ && store_->is_open() && options_.flush_at_stop) {
    const Result<> flushed = store_->flush();
    if (!flushed) log::warn("metadata: flush at shutdown failed: {}", flushed.error().detail);
  }
  accessors_.close();
  close();
}

/// Everything that was opened, in reverse.
void LocalNode::close() {
  log_.reset();
  replica_.reset();
  store_.reset();
  healer_.store(nullptr);
  guard_.reset();
  mirror_.reset();
}

}  // namespace firn::metadata
