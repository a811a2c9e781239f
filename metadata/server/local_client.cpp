#include "server/local_client.h"

#include <algorithm>
#include <iterator>
#include <span>

#include "apply/entries.h"
#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/base/trace.h"
#include "firn/metadata/upload_id.h"
#include "firn/metadata/versions.h"
#include "rows/record.h"
#include "server/barrier_wait.h"
#include "server/propose.h"
#include "typed/table.h"
#include "versions/object_lock.h"

namespace firn::metadata {
namespace {

/// The most keys per delete command, so that other commands get a turn. A cold object costs two or three seeks.
constexpr std::size_t kKeysDeletedAtOnce = 100;
/// The most rows per sweep of a deleted bucket's uploads, for the same reason.
constexpr std::uint32_t kSweepRows = 100;
/// Other nodes report their time within milliseconds. Older releases never do.
constexpr std::chrono::seconds kTimePatience{2};
constexpr std::chrono::milliseconds kTimeLook{5};
constexpr const char* kNoRoomForMarker =
    "A metadata drive is full, so no delete marker can be added. Delete versions by their id.";

Error stopping() { return error(Errc::cancelled, "the metadata service is stopping"); }
Error drive_is_full() { return error(Errc::insufficient_storage, "a metadata drive is full"); }
Error closed() { return error(Errc::durability_unavailable, "the metadata state is closed"); }

/// Runs `task` if `precondition` succeeds.
template <class T>
Task<T> after(Task<> precondition, Task<T> task) {
  CO_TRY(co_await std::move(precondition));
  co_return co_await std::move(task);
}

/// The previous release ignores these members, and would delete the current version. For the null version that is the
/// same, because no bucket is versioned at feature level 1.
bool needs_level_2(const DeleteObject& wanted) {
  return (wanted.version && !wanted.version->is_null()) || wanted.if_match_size || wanted.if_match_modified_ms;
}

/// For a full drive: Errc::insufficient_storage if deleting a key of this bucket adds a delete marker.
Task<> expect_no_markers(Client& client, BucketId bucket) {
  CO_TRY_LET(const Versioning versioning, co_await read_versioning(client, bucket));
  if (versioning.state == Versioning::State::off) co_return Unit{};
  co_return client_error(Errc::insufficient_storage, kNoRoomForMarker);
}

bool fits_level_1(const Attributes& attributes) {
  return !has_lock(attributes) && !has_access_or_encryption(attributes);
}

}  // namespace

LocalClient::LocalClient(const Parts& parts) : parts_(parts) {
  std::uint64_t first = 0;
  fill_random(std::as_writable_bytes(std::span(&first, 1)));
  next_request_ = first;
}

std::string LocalClient::encode(Operation operation, std::uint32_t level) {
  const UnixMs now = caught_up_ || parts_.time_is_known() ? parts_.clock.now_unix_ms() : 0;
  const bool resets_time = now != 0 && is_too_far_ahead(parts_.replica.time_ms(), now) && parts_.may_reset_time();
  return encode_command({.feature_level = std::max(level, parts_.replica.feature_level()),
                         .shard_epoch = parts_.replica.shard_epoch(),
                         .request_id = next_request_.fetch_add(1, std::memory_order_relaxed),
                         .time_ms = now,
                         .resets_time = resets_time,
                         .operation = std::move(operation)});
}

Task<> LocalClient::catch_up() {
  // Entries from before this start may have raised the epoch that commands must carry.
  if (parts_.log.reads_need_barrier()) CO_TRY(co_await await_read_barrier(parts_.log));
  const auto end = std::chrono::steady_clock::now() + kTimePatience;
  while (!parts_.time_is_known() && std::chrono::steady_clock::now() < end) {
    co_await async_sleep(kTimeLook);
  }
  caught_up_ = true;
  co_return Unit{};
}

template <class T>
Task<T> LocalClient::command(Operation operation, Grows grows, std::uint32_t level) {
  const Gatekeeper::Pass pass(parts_.gatekeeper);
  if (!pass) co_return stopping();
  if (grows == Grows::yes && parts_.reserve.short_of_space()) co_return drive_is_full();
  if (parts_.replica.failed()) co_return error(Errc::durability_unavailable, "the metadata state has failed");
  if (!caught_up_) CO_TRY(co_await catch_up());
  std::string entry = encode(std::move(operation), level);
  if (entry.size() > kCommandBytesMax) co_return error(Errc::invalid_argument, "a command above the limit");
  trace::Context traced;
  CO_TRACE_CONTEXT(traced);
  const trace::Span span(traced, "metadata commit");
  Answer answer = co_await propose(parts_.log, std::move(entry));
  if (!answer) co_return std::move(answer).error();
  FIRN_ASSERT(std::holds_alternative<T>(*answer));
  co_return std::get<T>(std::move(*answer));
}

template <class Work>
auto LocalClient::read_cached(Work work, ReadToken token)
    -> Task<typename decltype(work(std::declval<const Reader&>()))::value_type> {
  using T = typename decltype(work(std::declval<const Reader&>()))::value_type;
  const Gatekeeper::Pass pass(parts_.gatekeeper);
  if (!pass) co_return stopping();
  if (must_wait(token)) CO_TRY(co_await await_read_barrier(parts_.log));
  trace::Context traced;
  CO_TRACE_CONTEXT(traced);
  const trace::Span span(traced, "metadata read");
  bool met_removals = false;
  {
    const auto use = parts_.store.use();
    if (!parts_.store.is_open()) co_return closed();
    const RocksReader reader(parts_.store, Wait::never);
    Result<T> result = work(reader);
    if (!reader.would_wait()) co_return result;
    met_removals = reader.met_removals();
  }
  const auto read = [&]() -> Result<T> {
    const auto use = parts_.store.use();
    if (!parts_.store.is_open()) return closed();
    if (met_removals) parts_.store.shed_removals();
    // A scan that repairs a table continues with a new iterator, which must see the same state.
    const RocksReader reader = RocksReader::snapshot(parts_.store);
    return work(reader);
  };
  co_return co_await run_blocking<T>(parts_.runtime, read, Pool::reads);
}

template <class Work>
auto LocalClient::read_snapshot(Work work, ReadToken token)
    -> Task<typename decltype(work(std::declval<const Reader&>()))::value_type> {
  using T = typename decltype(work(std::declval<const Reader&>()))::value_type;
  const Gatekeeper::Pass pass(parts_.gatekeeper);
  if (!pass) co_return stopping();
  if (must_wait(token)) CO_TRY(co_await await_read_barrier(parts_.log));
  trace::Context traced;
  CO_TRACE_CONTEXT(traced);
  const trace::Span span(traced, "metadata read");
  const auto read = [&]() -> Result<T> {
    const auto use = parts_.store.use();
    if (!parts_.store.is_open()) return closed();
    const RocksReader reader = RocksReader::snapshot(parts_.store);
    return work(reader);
  };
  co_return co_await run_blocking<T>(parts_.runtime, read, Pool::reads);
}

// A function below that only forwards a command is not a coroutine, which saves a frame.

/// Any command raises the state's feature level to its own. This one does nothing else.
Task<> LocalClient::raise_level(std::uint32_t level) { return command<Unit>(DropFreed{}, Grows::no, level); }

Task<> LocalClient::require_level(std::uint32_t level) {
  const Gatekeeper::Pass pass(parts_.gatekeeper);
  if (!pass) co_return stopping();
  // The level may have been raised through another node.
  if (parts_.replica.feature_level() < level && parts_.log.reads_need_barrier()) {
    CO_TRY(co_await await_read_barrier(parts_.log));
  }
  co_return check_level(parts_.replica.feature_level(), level);
}

Task<> LocalClient::barrier() {
  if (!parts_.log.reads_need_barrier()) co_return Unit{};
  const Gatekeeper::Pass pass(parts_.gatekeeper);
  if (!pass) co_return stopping();
  co_return co_await await_read_barrier(parts_.log);
}

Task<> LocalClient::barrier_with(LocalClient& other) {
  const Gatekeeper::Pass pass(parts_.gatekeeper), other_pass(other.parts_.gatekeeper);
  if (!pass || !other_pass) co_return stopping();
  co_return co_await await_read_barrier(parts_.log, &other.parts_.log);
}

// --- typed commands and queries ---

Task<TypedResponse> LocalClient::execute_typed(TypedRequest request) {
  const CommandType& type = command_type_of(request.value);
  // The previous release cannot decode a typed command, so none may reach the log before the level is raised.
  CO_TRY(co_await require_level(type.level));
  if (parts_.reserve.short_of_space() && type.grows(request.value)) {
    co_return co_await execute_from_allowance(std::move(request));
  }
  Operation operation = encode_typed(request.value);
  co_return co_await command<TypedResponse>(std::move(operation), Grows::no);
}

Task<TypedResponse> LocalClient::execute_from_allowance(TypedRequest request) {
  const auto estimate = [&request](const Reader& state) { return cost_of_command(state, request.value); };
  CO_TRY_LET(const std::optional<Allowance::Cost> cost, co_await read_cached(estimate));
  if (!cost || !allowance_.take(*cost)) co_return drive_is_full();
  if (cost->needs_room_only) {
    const auto measure = [this]() -> Result<std::uint64_t> { return parts_.reserve.room(); };
    CO_TRY_LET(const std::uint64_t room, co_await run_blocking<std::uint64_t>(parts_.runtime, measure));
    if (room < parts_.reserve.bytes() / 8) co_return drive_is_full();
  }
  Operation operation = encode_typed(request.value);
  Result<TypedResponse> response = co_await command<TypedResponse>(std::move(operation), Grows::no);
  if (!response && response.code() != Errc::ambiguous) allowance_.give_back(*cost);
  co_return response;
}

Task<TypedResponse> LocalClient::read_typed(TypedRequest query) {
  const Snapshot snapshot = query_type_of(query.value).snapshot;
  const ReadToken token = query.token;
  auto work = [query = std::move(query)](const Reader& state) { return run_typed(state, query.value); };
  return snapshot == Snapshot::yes ? read_snapshot(std::move(work), token) : read_cached(std::move(work), token);
}

// --- buckets ---

Task<Bucket> LocalClient::create_bucket(std::string name, std::string location) {
  return command<Bucket>(CreateBucket{std::move(name), std::move(location)}, Grows::yes);
}

Task<Bucket> LocalClient::create_bucket_with_entries(std::string name, std::string location,
                                                     std::vector<InitialEntry> entries) {
  return create_assigned_bucket({.name = std::move(name), .location = std::move(location)}, std::move(entries));
}

Task<Bucket> LocalClient::look_up_bucket(std::string_view name, ReadToken* token) {
  if (parts_.log.reads_need_barrier()) {
    const Gatekeeper::Pass pass(parts_.gatekeeper);
    if (!pass) co_return stopping();
    CO_TRY(co_await await_read_barrier(parts_.log));
  }
  if (token != nullptr) token->add(parts_.replica.group());
  std::optional<Bucket> bucket = parts_.replica.buckets().find(name);
  if (!bucket) co_return Errc::no_such_bucket;
  co_return std::move(*bucket);
}

Task<Bucket> LocalClient::assign_bucket(std::string name, std::string location, GroupId group, BucketId instead_of) {
  return command<Bucket>(AssignBucket{std::move(name), std::move(location), group, instead_of}, Grows::yes);
}

Task<> LocalClient::forget_bucket(const Bucket& bucket) {
  return command<Unit>(ForgetBucket{bucket.name, bucket.id}, Grows::no);
}

Task<Bucket> LocalClient::create_assigned_bucket(const Bucket& bucket, std::vector<InitialEntry> entries) {
  if (entries.empty()) return command<Bucket>(CreateBucket{bucket.name, bucket.location, bucket.id}, Grows::yes);
  return execute(CreateBucketWithEntries{bucket.name, bucket.location, bucket.id, std::move(entries)});
}

Task<> LocalClient::remove_bucket(std::string name, BucketId id) {
  const std::optional<Bucket> bucket = parts_.replica.buckets().find(name);
  Operation operation = DeleteBucket{std::move(name), id};
  CO_TRY_LET(const SweepState state, co_await command<SweepState>(std::move(operation), Grows::no));
  if (state.more && bucket) sweep(bucket->id);
  co_return Unit{};
}

void LocalClient::sweep(BucketId bucket) {
  {
    const std::lock_guard lock(sweeps_mutex_);
    if (!being_swept_.insert(bucket).second) return;
  }
  sweep_on(bucket);
}

void LocalClient::sweep_on(BucketId bucket) {
  // Not awaited. The leader or the next start resumes a sweep that fails or is interrupted.
  parts_.log.propose(std::make_unique<CallbackProposal>(
      encode(SweepBucket{.bucket = bucket, .limit = kSweepRows}), [this, bucket](Answer answer) {
        // A stale epoch means that the state was behind when the command was built. It has caught up now.
        const bool goes_on = answer ? std::get<SweepState>(*answer).more : answer.code() == Errc::stale_epoch;
        if (goes_on) return sweep_on(bucket);
        if (!answer) log::warn("metadata: sweep of bucket {}: {}", bucket.value, answer.error().detail);
        const std::lock_guard lock(sweeps_mutex_);
        being_swept_.erase(bucket);
      }));
}

void LocalClient::resume_sweeps() {
  const auto use = parts_.store.use();
  if (!parts_.store.is_open()) return;
  const Result<std::vector<BucketId>> deleted = query::deleted_buckets(RocksReader(parts_.store, Wait::allowed));
  if (!deleted) return;
  for (const BucketId bucket : *deleted) sweep(bucket);
}

Task<std::vector<Bucket>> LocalClient::list_buckets(std::string start_after, std::string prefix, std::size_t limit) {
  if (parts_.log.reads_need_barrier()) {
    const Gatekeeper::Pass pass(parts_.gatekeeper);
    if (!pass) co_return stopping();
    CO_TRY(co_await await_read_barrier(parts_.log));
  }
  co_return parts_.replica.buckets().list(start_after, prefix, limit);
}

Task<BucketUsage> LocalClient::usage(BucketId bucket) {
  return read_cached([bucket](const Reader& state) { return query::usage(state, bucket); });
}

// --- objects ---

Task<FoundObject> LocalClient::find_object_after(ReadToken token, BucketId bucket, std::string_view key,
                                                 bool with_bodies) {
  const auto find = [this, bucket, key, with_bodies](const Reader& state) {
    // Read before the record, whose extents are still referenced.
    const std::uint64_t next_freed = parts_.replica.next_freed();
    Result<FoundObject> found = query::find_object(state, bucket, key, with_bodies);
    if (found) found->next_freed = next_freed;
    return found;
  };
  return read_cached(find, token);
}

Task<Committed> LocalClient::put_object(PutObject put) {
  if (fits_level_1(put.attributes) && put.cipher.empty()) return command<Committed>(std::move(put), Grows::yes);
  return after(require_level(2), command<Committed>(std::move(put), Grows::yes));
}

Task<std::size_t> LocalClient::allow_markers(BucketId bucket, const std::vector<DeleteObject>& keys) {
  CO_TRY_LET(const Versioning versioning, co_await read_versioning(*this, bucket));
  if (versioning.state == Versioning::State::off) co_return keys.size();
  std::size_t index = 0;
  while (index < keys.size() && (keys[index].version || allowance_.take(cost_of_marker(keys[index].key)))) ++index;
  co_return index;
}

Task<std::vector<Deleted>> LocalClient::delete_objects(BucketId bucket, std::vector<DeleteObject> keys) {
  if (std::ranges::any_of(keys, needs_level_2)) CO_TRY(co_await require_level(2));
  std::size_t allowed = keys.size();
  if (parts_.reserve.short_of_space()) {
    CO_TRY_LET(allowed, co_await allow_markers(bucket, keys));
  }
  const auto is_rejected = [end = keys.data() + allowed](const DeleteObject& wanted) {
    return &wanted >= end && !wanted.version;
  };
  std::vector<Deleted> all;
  all.reserve(keys.size());
  do {
    const std::span left = std::span(keys).subspan(all.size());
    if (!left.empty() && is_rejected(left.front())) {
      all.push_back({.failure = Errc::insufficient_storage, .message = kNoRoomForMarker});
      continue;
    }
    const std::span next = left.first(std::min(left.size(), kKeysDeletedAtOnce));
    if (!all.empty()) next.front().cause = keys.front().cause;
    Operation operation = DeleteObjects{bucket, {next.begin(), std::ranges::find_if(next, is_rejected)}};
    CO_TRY_LET(std::vector<Deleted> done, co_await command<std::vector<Deleted>>(std::move(operation), Grows::no));
    if (done.empty()) break;
    all.insert(all.end(), std::make_move_iterator(done.begin()), std::make_move_iterator(done.end()));
  } while (all.size() < keys.size());
  co_return all;
}

Task<Committed> LocalClient::rename_object(RenameObject rename) {
  if (!parts_.reserve.short_of_space()) return command<Committed>(std::move(rename), Grows::no);
  const BucketId bucket = rename.bucket;
  return after(expect_no_markers(*this, bucket), command<Committed>(std::move(rename), Grows::no));
}

Task<> LocalClient::put_tags(BucketId bucket, std::string key, NameValues tags) {
  return command<Unit>(PutTags{bucket, std::move(key), std::move(tags)}, Grows::no);
}

Task<ListPage> LocalClient::list_objects(ListQuery query) {
  const ReadToken token = query.token;
  auto list = [query = std::move(query)](const Reader& state) { return query::list_objects(state, query); };
  return read_cached(std::move(list), token);
}

// --- multipart uploads ---

Task<Upload> LocalClient::create_upload(BucketId bucket, Upload upload) {
  upload.id = new_upload_id(parts_.clock.now_unix_ms());
  if (fits_level_1(upload.attributes)) return command<Upload>(CreateUpload{bucket, std::move(upload)}, Grows::yes);
  return after(require_level(2), command<Upload>(CreateUpload{bucket, std::move(upload)}, Grows::yes));
}

Task<Upload> LocalClient::find_upload(BucketId bucket, std::string_view key, const Uuid& upload) {
  return read_cached(
      [bucket, key, upload](const Reader& state) { return query::find_upload(state, bucket, key, upload); });
}

Task<Part> LocalClient::put_part(PutPart put) {
  if (put.part.cipher.empty()) return command<Part>(std::move(put), Grows::yes);
  return after(require_level(2), command<Part>(std::move(put), Grows::yes));
}

Task<PartPage> LocalClient::list_parts(BucketId bucket, std::string_view key, const Uuid& upload,
                                       std::uint32_t part_number_marker, std::uint32_t max_parts) {
  query::PartsQuery query{.bucket = bucket,
                          .key = std::string(key),
                          .upload = upload,
                          .part_number_marker = part_number_marker,
                          .max_parts = max_parts};
  return read_snapshot([query = std::move(query)](const Reader& state) { return query::list_parts(state, query); });
}

Task<Completed> LocalClient::complete_upload(CompleteUpload complete) {
  return command<Completed>(std::move(complete), Grows::no);
}

Task<> LocalClient::abort_upload(BucketId bucket, std::string_view key, const Uuid& upload) {
  return command<Unit>(AbortUpload{bucket, std::string(key), upload}, Grows::no);
}

Task<UploadPage> LocalClient::list_uploads(UploadQuery query) {
  return read_snapshot([query = std::move(query)](const Reader& state) { return query::list_uploads(state, query); });
}

// --- leases, cluster map, configuration ---

Task<LeaseId> LocalClient::register_gateway(const Uuid& gateway) {
  return command<LeaseId>(RegisterGateway{gateway}, Grows::no);
}

Task<LeaseId> LocalClient::rotate_lease(const Uuid& gateway, LeaseId closing) {
  return command<LeaseId>(RotateLease{gateway, closing}, Grows::no);
}

Task<MapRecord> LocalClient::cluster_map() {
  return read_cached([](const Reader& state) { return query::cluster_map(state); });
}

Task<> LocalClient::put_cluster_map(MapRecord map) { return command<Unit>(PutClusterMap{std::move(map)}, Grows::no); }

Task<std::string> LocalClient::find_config(std::string_view name) {
  return read_cached([name](const Reader& state) { return query::find_config(state, name); });
}

Task<> LocalClient::put_config(std::string name, std::string value) {
  return command<Unit>(PutConfig{std::move(name), std::move(value)}, Grows::no);
}

// --- garbage collection and repair ---

Task<std::vector<FreedExtent>> LocalClient::list_freed(std::uint64_t after, std::size_t limit) {
  return read_snapshot([=](const Reader& state) { return query::list_freed(state, after, limit); });
}

Task<> LocalClient::drop_freed(std::vector<std::uint64_t> sequences, std::uint64_t map_version) {
  return command<Unit>(DropFreed{std::move(sequences), map_version}, Grows::no);
}

Task<std::vector<bool>> LocalClient::needed(std::vector<ExtentId> extents) {
  return read_snapshot([extents = std::move(extents)](const Reader& state) { return query::needed(state, extents); });
}

Task<std::vector<DegradedExtent>> LocalClient::list_degraded(ExtentId after, std::size_t limit) {
  return read_snapshot([after, limit](const Reader& state) { return query::list_degraded(state, after, limit); });
}

Task<> LocalClient::mark_missing(std::vector<DegradedExtent> extents) {
  return command<Unit>(MarkMissing{std::move(extents)}, Grows::no);
}

Task<> LocalClient::mark_good(std::vector<GoodShards> extents) {
  return command<Unit>(MarkGood{std::move(extents)}, Grows::no);
}

Task<std::vector<DegradedExtent>> LocalClient::list_extents(SetId set, ExtentId after, std::size_t limit) {
  return read_snapshot([set, after, limit](const Reader& state) {
    return query::list_extents(state, {.set = set, .after = after, .limit = limit});
  });
}

Task<std::uint64_t> LocalClient::count_below_full_redundancy() {
  return read_snapshot([](const Reader& state) { return query::count_below_full_redundancy(state); });
}

}  // namespace firn::metadata
