// The commands and queries that bind buckets and change their writer.
#include <algorithm>
#include <utility>

#include "apply/entries.h"
#include "firn/metadata/former_replicas.h"
#include "firn/metadata/site_settings.h"
#include "sites/commands.h"
#include "sites/site_rows.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

using Role = Binding::Role;

/// S3's limits.
constexpr std::size_t kNameBytesMin = 3, kNameBytesMax = 63, kLocationBytesMax = 63;
constexpr std::size_t kProblemBytesMax = 16 << 10;

Result<> expect_replicable(const Reader& state, const Bucket& bucket) {
  TRY_LET(const auto entry, kEntryRows.get<Entry>(state, bucket.id, entry_suffix(kLocalOnlyKind, {})));
  return entry ? site_conflict("Bucket " + bucket.name + " is local to this site.") : Result<>();
}

Result<BoundBucket> bind_writer(Context& context, const BindWriter& command) {
  TRY_LET(const Bucket bucket, load_named_bucket(context.state, command.bucket));
  TRY_LET(auto existing, load_binding(context.state, bucket.id));
  if (existing) return with_head(context.state, *std::move(existing));
  TRY(expect_replicable(context.state, bucket));
  Binding binding{.bucket = bucket.id, .name = bucket.name, .uuid = command.uuid, .self = command.self.id};
  TRY(append_term(context, binding, {.number = 1, .writer = command.self}));
  TRY(store_binding(context, binding));
  return with_head(context.state, std::move(binding));
}

Result<bool> has_replicated_entries(const Reader& state, BucketId bucket) {
  const std::string prefix = kEntryRows.key(bucket);
  const auto cursor = state.scan(kEntryRows.family, prefix, end_of_prefix(prefix));
  while (cursor->valid()) {
    const std::string_view suffix = ScopedRows::suffix_of(cursor->key());
    const std::string_view kind = suffix.substr(0, suffix.find('\0'));
    if (is_replicated_kind(kind)) return true;
    cursor->seek(end_of_prefix(kEntryRows.key(bucket, entry_suffix(kind, {}))));
  }
  TRY(cursor->status());
  return false;
}

Result<> expect_empty(const Reader& state, const Bucket& bucket) {
  TRY(expect_replicable(state, bucket));
  TRY_LET(const auto usage, load<BucketUsage>(state, Family::buckets, keys::bucket_usage(bucket.id)));
  TRY_LET(const bool has_namespaces, kNamespaceRows.any(state, bucket.id, {}));
  TRY_LET(const bool has_tables, kTableRows.any(state, bucket.id, {}));
  const BucketUsage used = usage.value_or(BucketUsage{});
  if (has_namespaces || has_tables ||
      used.objects + used.noncurrent_versions + used.delete_markers + used.uploads > 0) {
    return site_conflict("Bucket " + bucket.name + " exists at the replica with other contents.");
  }
  TRY_LET(const bool has_settings, has_replicated_entries(state, bucket.id));
  if (!has_settings) return {};
  return site_conflict("Bucket " + bucket.name + " exists at the replica with its own settings. Delete it there.");
}

Result<> check_name(const CreateReplica& command) {
  const std::string& name = command.name;
  const bool valid = name.size() >= kNameBytesMin && name.size() <= kNameBytesMax &&
                     name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-") == std::string::npos &&
                     command.start.location.size() <= kLocationBytesMax;
  return valid ? Result<>() : client_error(Errc::invalid_argument, "The bucket's name or location is invalid.");
}

Result<Bucket> find_or_create(Context& context, const CreateReplica& command) {
  TRY_LET(auto bucket, load<Bucket>(context.state, Family::buckets, keys::bucket_by_name(command.name)));
  if (bucket) return *std::move(bucket);
  TRY_LET(AnswerValue created, apply(context, CreateBucket{command.name, command.start.location, command.bucket}));
  return std::get<Bucket>(std::move(created));
}

Result<Bucket> apply_create_replica(Context& context, const CreateReplica& command) {
  TRY(check_name(command));
  TRY_LET(const Bucket bucket, find_or_create(context, command));
  TRY_LET(const auto existing, load_binding(context.state, bucket.id));
  if (existing && existing->uuid == command.start.uuid) return bucket;
  if (existing) return site_conflict("The replica has another replicated bucket with the name " + bucket.name + ".");
  TRY(expect_empty(context.state, bucket));
  erase_entry(context, group_scope(group_of(bucket.id)), kDeletedKind, to_string(command.start.uuid));
  Binding binding{.bucket = bucket.id, .name = bucket.name, .self = command.self};
  TRY(begin_sync(context, binding, command.start));
  return load_named_bucket(context.state, bucket.id);
}

Result<> check_new_term(const Binding& binding, const BeginTerm& command) {
  const std::string bucket = "Bucket " + binding.name;
  if (binding.terms.back().number != command.expected_term) return site_conflict(bucket + " has changed its writer.");
  const bool to_self = command.writer.id == binding.self;
  if (command.kind == Term::Kind::switchover && !to_self) {
    return binding.role == Role::writer ? Result<>() : site_conflict(bucket + " is not written by this site.");
  }
  if (command.kind != Term::Kind::promotion || !to_self) {
    return error(Errc::invalid_argument, "a term is neither a switchover to another site nor a promotion of this one");
  }
  if (binding.role != Role::replica) return site_conflict(bucket + " is not a replica at this site.");
  return binding.sync ? site_conflict(bucket + " has not finished its first sync.") : Result<>();
}

Result<BoundBucket> begin_term(Context& context, const BeginTerm& command) {
  TRY_LET(Binding binding, expect_binding(context, command.bucket));
  TRY(check_new_term(binding, command));
  const std::uint64_t number = binding.fence.value_or(binding.terms.back()).number + 1;
  if (command.kind == Term::Kind::promotion) binding.maintenance_paused = true;
  TRY(append_term(context, binding, {.number = number, .writer = command.writer, .kind = command.kind}));
  TRY(store_binding(context, binding));
  return with_head(context.state, std::move(binding));
}

Result<BoundBucket> change_binding(Context& context, const ChangeBinding& command) {
  TRY_LET(Binding binding, expect_binding(context, command.bucket));
  if (binding.role == Role::retired) return site_conflict("This copy of bucket " + binding.name + " is retired.");
  if (command.unbind) {
    if (binding.sync || binding.is_hidden()) return site_conflict("Bucket " + binding.name + " is still syncing.");
    if (binding.role == Role::replica || binding.maintenance_paused) {
      put_entry(context, binding.bucket, kDetachedKind, {}, {});
    }
    TRY(unbind(context, binding));
    return with_head(context.state, std::move(binding));
  }
  if (command.fence) {
    TRY(check_term(*command.fence));
    if (outranks(*command.fence, binding.fence.value_or(binding.terms.back()))) binding.fence = command.fence;
  }
  if (command.problem) {
    Problem& problem = binding.problem = *command.problem;
    TRY(check_limit(problem.message.size(), kProblemBytesMax, "bytes in the description of a problem"));
    if (problem.kind != Problem::Kind::none && problem.since_ms == 0) problem.since_ms = context.now_ms;
  }
  binding.maintenance_paused = command.maintenance_paused.value_or(binding.maintenance_paused);
  TRY(store_binding(context, binding));
  return with_head(context.state, std::move(binding));
}

Result<std::optional<BoundBucket>> get_binding(const Reader& state, const GetBinding& query) {
  TRY_LET(auto binding, load_binding(state, query.bucket));
  if (!binding) return std::optional<BoundBucket>();
  TRY_LET(BoundBucket bound, with_head(state, *std::move(binding)));
  return std::optional(std::move(bound));
}

Result<Page<BoundBucket>> list_bindings(const Reader& state, const ListBindings& query) {
  const auto take = [&](std::string_view key, std::string_view value,
                        std::vector<BoundBucket>& rows) -> Result<std::size_t> {
    TRY_LET(Binding binding, unseal_row<Binding>(kBindingRows.family, key, value));
    TRY_LET(BoundBucket bound, with_head(state, std::move(binding)));
    rows.push_back(std::move(bound));
    return value.size();
  };
  const PageRange range{kBindingRows.family, kBindingRows.prefix(), kBindingRows.key(query.after_bucket), kPageRowsMax};
  return scan_page<BoundBucket>(state, range, take);
}

}  // namespace

extern const CommandType kBindWriter = command_type<bind_writer>(2, always_grows);
extern const CommandType kCreateReplica = command_type<apply_create_replica>(2, always_grows);
// A failover must work on full drives.
extern const CommandType kBeginTerm = command_type<begin_term>(2, never_grows);
extern const CommandType kChangeBinding = command_type<change_binding>(2, never_grows);
extern const QueryType kGetBinding = query_type<get_binding>(1, Snapshot::yes);
extern const QueryType kListBindings = query_type<list_bindings>(1, Snapshot::yes);

}  // namespace firn::metadata
