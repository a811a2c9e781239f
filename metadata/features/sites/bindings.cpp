#include "sites/bindings.h"

#include <algorithm>
#include <utility>

#include "apply/entries.h"
#include "changes/change_rows.h"
#include "changes/trim.h"
#include "firn/metadata/entry_value.h"
#include "sites/site_rows.h"

namespace firn::metadata {
namespace {

using Role = Binding::Role;

/// `Change::key` of a term that begins with table maintenance paused. A switchover thus passes the pause on.
constexpr std::string_view kPausedKey = "paused";
constexpr std::size_t kSiteNameBytesMax = 256;
constexpr std::size_t kSiteUrlBytesMax = 2048;
/// Far from an overflow, and never reached by counting.
constexpr std::uint64_t kNumberMax = 1ULL << 62;

Error invalid_terms() { return client_error(Errc::invalid_argument, "The terms of the bucket are invalid."); }

LogMode log_mode_of(Role role) {
  if (role == Role::retired) return LogMode::silent;
  return role == Role::writer ? LogMode::writer : LogMode::replica;
}

Result<> set_access(Context& context, BucketId id, BucketAccess access) {
  TRY_LET(Bucket bucket, load_named_bucket(context.state, id));
  if (std::exchange(bucket.access, access) == access) return {};
  store(context.state, Family::buckets, keys::bucket_by_name(bucket.name), bucket);
  // A new replica must never be in the table of buckets as writable.
  if (context.outcome.created && context.outcome.created->id == id) {
    context.outcome.created = std::move(bucket);
  } else {
    context.outcome.changed.push_back(std::move(bucket));
  }
  return {};
}

/// A restored site may have written in its current term before, and other sites may have those changes. The new term
/// distinguishes the two histories.
Result<> resume_writing(Context& context, Binding& binding) {
  TRY(discard_shadow(context, binding));
  binding.problem = {};
  if (binding.writer_epoch == context.order.shard_epoch) return {};
  const Term& last = binding.terms.back();
  return append_term(context, binding, {.number = last.number, .writer = last.writer, .kind = Term::Kind::restore});
}

}  // namespace

std::string encode(const Binding& row) { return wire::encode(row); }
bool decode(std::string_view payload, Binding& row) { return wire::decode(payload, row) && !row.terms.empty(); }
std::string encode(const Retirement& row) { return wire::encode(row); }
bool decode(std::string_view payload, Retirement& row) { return wire::decode(payload, row); }
std::string encode(const LostChange& row) { return wire::encode(row); }
bool decode(std::string_view payload, LostChange& row) { return wire::decode(payload, row); }

Error site_conflict(std::string message) { return client_error(Errc::site_conflict, std::move(message)); }

Result<std::optional<Binding>> load_binding(const Reader& state, BucketId bucket) {
  return kBindingRows.get<Binding>(state, bucket, {});
}

Result<Binding> expect_binding(const Context& context, BucketId bucket) {
  TRY_LET(auto binding, load_binding(context.state, bucket));
  if (binding) return *std::move(binding);
  TRY(expect_bucket(context, bucket));
  return site_conflict("The bucket is not replicated.");
}

Result<BoundBucket> with_head(const Reader& state, Binding binding) {
  TRY_LET(const LogHead head, load_head(state, binding.bucket));
  return BoundBucket{std::move(binding), head.position, head.total_bytes, head.head_ms};
}

Result<Bucket> load_named_bucket(const Reader& state, BucketId bucket) {
  TRY_LET(const auto name, get_row(state, Family::buckets, keys::bucket_by_id(bucket)));
  if (!name) return Errc::no_such_bucket;
  TRY_LET(auto named, load<Bucket>(state, Family::buckets, keys::bucket_by_name(*name)));
  if (!named || named->id != bucket) return Errc::no_such_bucket;
  return *std::move(named);
}

BucketAccess access_of(const Binding& binding) {
  if (binding.role == Role::writer) return BucketAccess::writable;
  return binding.sync ? BucketAccess::unavailable : BucketAccess::read_only;
}

Result<> store_binding(Context& context, Binding& binding) {
  if (binding.fence && !outranks(*binding.fence, binding.terms.back())) binding.fence.reset();
  const bool holds_term = binding.terms.back().writer.id == binding.self && !binding.fence;
  if (!holds_term) binding.maintenance_paused = false;
  if (!binding.is_hidden()) {
    const bool writes = holds_term && !binding.sync;
    binding.role = writes ? Role::writer : Role::replica;
    if (writes) TRY(resume_writing(context, binding));
    TRY(set_access(context, binding.bucket, access_of(binding)));
  }
  kBindingRows.put(context.state, binding.bucket, {}, binding);
  return set_log_mode(context, binding.bucket, log_mode_of(binding.role));
}

Result<> check_term(const Term& term) {
  const bool valid = term.kind <= Term::Kind::restore && term.number < kNumberMax && term.writer.id != Uuid{} &&
                     term.writer.name.size() <= kSiteNameBytesMax && term.writer.url.size() <= kSiteUrlBytesMax;
  return valid ? Result<>() : invalid_terms();
}

Result<> check_terms(const std::vector<Term>& terms, const Position& head) {
  if (terms.empty() || terms.size() > kTermsMax || head.sequence >= kNumberMax) return invalid_terms();
  const Term* previous = nullptr;
  for (const Term& term : terms) {
    TRY(check_term(term));
    if (term.start.sequence >= head.sequence) return invalid_terms();
    if (previous != nullptr && (outranks(*previous, term) || previous->start.sequence >= term.start.sequence)) {
      return invalid_terms();
    }
    previous = &term;
  }
  return {};
}

Result<> adopt_terms(Binding& binding, const Change& change) {
  Result<Terms> decoded = decode_value<Terms>(change.value);
  if (!decoded) return invalid_terms();
  TRY(check_terms(decoded->terms, change.position));
  if (outranks(binding.terms.back(), decoded->terms.back())) return invalid_terms();
  binding.terms = std::move(decoded->terms);
  binding.maintenance_paused = change.key == kPausedKey;
  return {};
}

Result<> append_term(Context& context, Binding& binding, Term term) {
  TRY(check_term(term));
  TRY(set_log_mode(context, binding.bucket, LogMode::writer));
  TRY_LET(const LogHead head, load_head(context.state, binding.bucket));
  term.start = head.position;
  term.start_ms = context.now_ms;
  if (binding.terms.size() >= kTermsMax) binding.terms.erase(binding.terms.begin());
  binding.terms.push_back(std::move(term));
  binding.writer_epoch = context.order.shard_epoch;
  return record_change(context, binding.bucket,
                       {.kind = Change::Kind::entry_put,
                        .key = binding.maintenance_paused ? std::string(kPausedKey) : std::string(),
                        .cause = {.kind = Cause::Kind::maintenance},
                        .entry_kind = std::string(kWriterKind),
                        .value = encode_value(Terms{binding.terms})});
}

Result<> begin_sync(Context& context, Binding& binding, const SyncStart& start) {
  TRY(check_terms(start.terms, start.position));
  binding.uuid = start.uuid;
  binding.terms = start.terms;
  binding.sync.emplace();
  // If the last term names this site, it has missed the change that tells whether maintenance is paused.
  binding.maintenance_paused = true;
  TRY(restart_log(context, binding.bucket, start.position, start.total_bytes));
  return store_binding(context, binding);
}

Error replica_error(const Reader& state, BucketId bucket) {
  const auto binding = load_binding(state, bucket);
  if (!binding) return binding.error();
  return *binding ? read_only_error(**binding) : error(Errc::read_only_replica);
}

Result<> remove_consumers(Context& context, BucketId bucket, std::string_view prefix) {
  TRY_LET(LogHead head, load_head(context.state, bucket));
  TRY_LET(std::vector<Consumer> consumers, load_consumers(context.state, bucket));
  const auto matches = [prefix](const Consumer& consumer) { return consumer.name.starts_with(prefix); };
  for (const Consumer& consumer : consumers) {
    if (matches(consumer)) kConsumerRows.erase(context.state, bucket, consumer.name);
  }
  std::erase_if(consumers, matches);
  count_consumers(head, consumers);
  TRY(trim_log(context, bucket, head, consumers));
  store_head(context.state, bucket, head);
  return {};
}

Result<> unbind(Context& context, Binding& binding) {
  TRY(discard_shadow(context, binding));
  kBindingRows.erase(context.state, binding.bucket, {});
  TRY(remove_consumers(context, binding.bucket, kPeerConsumerPrefix));
  TRY(set_log_mode(context, binding.bucket, LogMode::local));
  return set_access(context, binding.bucket, BucketAccess::writable);
}

void put_entry(Context& context, BucketId scope, std::string_view kind, std::string_view key, std::string value) {
  const Entry entry{.value = std::move(value), .revision = revision_of(context), .modified_ms = context.now_ms};
  kEntryRows.put(context.state, scope, entry_suffix(kind, key), entry);
}

void erase_entry(Context& context, BucketId scope, std::string_view kind, std::string_view key) {
  kEntryRows.erase(context.state, scope, entry_suffix(kind, key));
}

Result<> record_deletion(Context& context, BucketId bucket) {
  if (context.progress.feature_level < 2) return {};
  TRY_LET(const auto binding, load_binding(context.state, bucket));
  if (!binding) return {};
  if (binding->role != Role::writer) return read_only_error(*binding);
  TRY_LET(const LogHead head, load_head(context.state, bucket));
  const DeletedBucket deleted{binding->uuid, binding->name, binding->terms, head.position};
  put_entry(context, group_scope(group_of(bucket)), kDeletedKind, to_string(deleted.uuid), encode_value(deleted));
  kBindingRows.erase(context.state, bucket, {});
  return {};
}

Result<> note_restore(Context& context) {
  std::vector<BucketId> buckets;
  const auto cursor =
      context.state.scan(kBindingRows.family, kBindingRows.prefix(), end_of_prefix(kBindingRows.prefix()));
  for (; cursor->valid(); cursor->next()) buckets.push_back(ScopedRows::scope_of(cursor->key()));
  TRY(cursor->status());
  for (const BucketId id : buckets) {
    TRY_LET(Binding binding, expect_binding(context, id));
    if (binding.is_hidden()) continue;
    TRY_LET(const Bucket bucket, load_named_bucket(context.state, id));
    if (bucket.name == binding.name) {
      TRY(store_binding(context, binding));
      continue;
    }
    // A forced membership has brought a deleted bucket back under another name.
    TRY(unbind(context, binding));
    put_entry(context, id, kLocalOnlyKind, {}, {});
  }
  return {};
}

}  // namespace firn::metadata
