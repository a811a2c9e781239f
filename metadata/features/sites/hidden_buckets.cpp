// The commands that create, swap and retire hidden buckets. A hidden bucket has an id and usage counters, but no name.
#include <algorithm>
#include <utility>

#include "apply/buckets.h"
#include "apply/entries.h"
#include "changes/change_rows.h"
#include "firn/metadata/entry_value.h"
#include "site_settings/replay_setting.h"
#include "sites/commands.h"
#include "sites/site_rows.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

using Reason = Retirement::Reason;
using Role = Binding::Role;

constexpr std::string_view kRetirementConsumer = "site-retirement";

/// The oldest position from which the log is complete.
Result<Position> oldest_cursor(const Reader& state, BucketId bucket) {
  TRY_LET(const LogHead head, load_head(state, bucket));
  TRY_LET(const std::vector<Consumer> consumers, load_consumers(state, bucket));
  Position oldest = head.position;
  for (const Consumer& consumer : consumers) {
    if (!consumer.lost && consumer.cursor.sequence < oldest.sequence) oldest = consumer.cursor;
  }
  return oldest;
}

/// Retires a bucket that has lost its name. Its log is kept from `cursor` on, until the retirement has read it.
Result<> retire(Context& context, Binding binding, Reason reason, const Position& cursor) {
  const BucketId bucket = binding.bucket;
  binding.role = Role::retired;
  TRY(store_binding(context, binding));
  const Retirement retirement{.bucket = bucket,
                              .name = binding.name,
                              .reason = reason,
                              .fork = binding.fork,
                              .sequence = binding.fork.value_or(0)};
  kRetirementRows.put(context.state, bucket, {}, retirement);

  TRY(erase_all(context.state, kConsumerRows.family, kConsumerRows.key(bucket)));
  TRY_LET(LogHead head, load_head(context.state, bucket));
  const std::vector<Consumer> consumers{
      {.bucket = bucket, .name = std::string(kRetirementConsumer), .cursor = cursor, .revision = revision_of(context)}};
  kConsumerRows.put(context.state, bucket, kRetirementConsumer, consumers.front());
  count_consumers(head, consumers);
  set_busy(context.state, bucket, head, true);
  store_head(context.state, bucket, head);
  return {};
}

Result<> discard(Context& context, Binding binding) {
  TRY_LET(const LogHead head, load_head(context.state, binding.bucket));
  binding.fork.reset();
  return retire(context, std::move(binding), Reason::discarded, head.position);
}

Result<BucketId> reserve_bucket_id(Context& context, const ReserveBucketId& command) {
  return BucketId{group_mark(command.group) | context.progress.next_bucket++};
}

Result<BoundBucket> apply_create_shadow(Context& context, const CreateShadow& command) {
  TRY_LET(Binding replica, expect_binding(context, command.bucket));
  if (replica.role != Role::replica || replica.uuid != command.start.uuid) {
    return site_conflict("Bucket " + replica.name + " is not a replica of that bucket.");
  }
  // Group 0 gives out each id once. In other groups `next_bucket` is above the ids of all deleted buckets.
  const BucketId id = command.shadow;
  TRY_LET(const auto taken, get_row(context.state, Family::buckets, keys::bucket_by_id(id)));
  if (taken || id <= replica.bucket || (group_of(id).value != 0 && id.value < context.progress.next_bucket)) {
    return error(Errc::conditional_request_conflict, "the id of a shadow is no longer available");
  }
  TRY(discard_shadow(context, replica));
  replica.counterpart = id;
  TRY(store_binding(context, replica));
  put_row(context.state, Family::buckets, keys::bucket_by_id(id), replica.name);
  store(context.state, Family::buckets, keys::bucket_usage(id), BucketUsage{});
  Binding shadow{.bucket = id,
                 .name = replica.name,
                 .self = replica.self,
                 .role = Role::shadow,
                 .counterpart = replica.bucket,
                 .fork = command.fork};
  TRY(begin_sync(context, shadow, command.start));
  return with_head(context.state, std::move(shadow));
}

/// The replica may have moved on since its shadow was created, so the fork is found again.
Result<std::optional<std::uint64_t>> find_fork(const Reader& state, const Binding& replica, const Binding& shadow) {
  TRY_LET(const BoundBucket before, with_head(state, replica));
  TRY_LET(const BoundBucket after, with_head(state, shadow));
  const Relation relation = relate(before, after);
  const bool goes_back = relation.kind == Relation::Kind::ahead || relation.kind == Relation::Kind::diverged;
  if (goes_back && !shadow.fork) {
    return site_conflict("The resync of bucket " + replica.name + " would undo changes that this site has.");
  }
  if (relation.kind != Relation::Kind::forked && relation.kind != Relation::Kind::diverged) return shadow.fork;
  return std::optional(std::min(relation.fork, shadow.fork.value_or(relation.fork)));
}

Result<BoundBucket> swap_shadow(Context& context, const SwapShadow& command) {
  TRY_LET(Binding shadow, expect_binding(context, command.bucket));
  if (!shadow.is_hidden()) return with_head(context.state, std::move(shadow));
  if (shadow.role != Role::shadow || shadow.sync) {
    return site_conflict("The resync of bucket " + shadow.name + " has not finished, or was abandoned.");
  }
  TRY_LET(Binding replica, expect_binding(context, shadow.counterpart));
  TRY_LET(replica.fork, find_fork(context.state, replica, shadow));
  TRY_LET(const Position cursor, oldest_cursor(context.state, replica.bucket));
  TRY(inherit_local_settings(context, replica.bucket, shadow.bucket));

  shadow.role = Role::replica;
  shadow.counterpart = {};
  shadow.fork.reset();
  shadow.problem = {};
  shadow.resyncs = replica.resyncs + 1;
  shadow.writer_epoch = replica.writer_epoch;
  if (replica.fence && (!shadow.fence || outranks(*replica.fence, *shadow.fence))) shadow.fence = replica.fence;
  TRY_LET(Bucket named, load_named_bucket(context.state, replica.bucket));
  context.progress.next_bucket = std::max(context.progress.next_bucket, named.id.value + 1);
  named.id = shadow.bucket;
  named.access = BucketAccess::read_only;
  store(context.state, Family::buckets, keys::bucket_by_name(named.name), named);
  context.outcome.changed.push_back(std::move(named));
  TRY(store_binding(context, shadow));
  TRY(retire(context, std::move(replica), Reason::replaced, cursor));
  return with_head(context.state, std::move(shadow));
}

Result<> retire_deleted_bucket(Context& context, Binding binding, const DeletedBucket& deleted) {
  TRY(check_terms(deleted.terms, deleted.last));
  TRY_LET(const BoundBucket own, with_head(context.state, binding));
  if (binding.is_hidden() || deleted.name != binding.name || !is_deleted_by(own, deleted)) {
    return site_conflict("Bucket " + binding.name + " has changes that are newer than its deletion.");
  }
  const BoundBucket last{.binding = {.uuid = deleted.uuid, .terms = deleted.terms}, .head = deleted.last};
  if (const Relation relation = relate(own, last); relation.kind == Relation::Kind::forked)
    binding.fork = relation.fork;
  put_entry(context, group_scope(group_of(binding.bucket)), kDeletedKind, to_string(deleted.uuid),
            encode_value(deleted));
  TRY_LET(const Position cursor, oldest_cursor(context.state, binding.bucket));
  return retire(context, std::move(binding), Reason::deleted, cursor);
}

Result<std::string> retire_bucket(Context& context, const RetireBucket& command) {
  TRY_LET(Binding binding, expect_binding(context, command.bucket));
  const std::string name = binding.name;
  if (binding.role == Role::retired) return name;
  if (binding.role == Role::shadow && !command.deleted) {
    TRY_LET(Binding replica, expect_binding(context, binding.counterpart));
    TRY(discard_shadow(context, replica));
    TRY(store_binding(context, replica));
    return name;
  }
  if (!command.deleted && !binding.sync) return site_conflict("Bucket " + name + " has finished its first sync.");
  TRY_LET(const Bucket named, load_named_bucket(context.state, binding.bucket));
  TRY(discard_shadow(context, binding));
  erase_bucket_name(context, named);
  TRY(command.deleted ? retire_deleted_bucket(context, std::move(binding), *command.deleted)
                      : discard(context, std::move(binding)));
  return name;
}

Result<> name_bucket(Context& context, const NameBucket& command) {
  const std::string key = keys::assigned_bucket(command.name);
  TRY_LET(const auto own, get_row(context.state, Family::buckets, keys::bucket_by_name(command.name)));
  TRY_LET(const auto assigned, load<Bucket>(context.state, Family::buckets, key));
  Bucket bucket = assigned.value_or(Bucket{.name = command.name, .created_ms = context.now_ms});
  if (!own && bucket.id == command.id) return {};
  if (own || bucket.id != command.instead_of) return error(Errc::bucket_already_owned_by_you);
  if (command.id.value == 0) {
    TRY(apply(context, ForgetBucket{bucket.name, bucket.id}));
    return {};
  }
  if (!assigned) ++context.progress.buckets;
  bucket.id = command.id;
  store(context.state, Family::buckets, key, bucket);
  context.outcome.changed.push_back(std::move(bucket));
  return {};
}

}  // namespace

Result<> discard_shadow(Context& context, Binding& replica) {
  if (replica.counterpart.value == 0) return {};
  TRY_LET(Binding shadow, expect_binding(context, std::exchange(replica.counterpart, {})));
  return discard(context, std::move(shadow));
}

extern const CommandType kReserveBucketId = command_type<reserve_bucket_id>(2, never_grows);
extern const CommandType kCreateShadow = command_type<apply_create_shadow>(2, always_grows);
extern const CommandType kSwapShadow = command_type<swap_shadow>(2, never_grows);
extern const CommandType kRetireBucket = command_type<retire_bucket>(2, never_grows);
extern const CommandType kNameBucket = command_type<name_bucket>(2, never_grows);

}  // namespace firn::metadata
