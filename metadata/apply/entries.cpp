#include "apply/entries.h"

#include <algorithm>
#include <set>

#include "changes/change_log.h"
#include "firn/metadata/dialect.h"
#include "firn/metadata/revisions.h"
#include "firn/metadata/table_queue.h"
#include "typed/define.h"
#include "versions/reachable_keys.h"

namespace firn::metadata {
namespace {

using EntryAction = EntryChange::Action;

/// Far longer than a proposer repeats a command.
constexpr std::uint64_t kTokenLifetimeMs = 3'600'000;

Result<> check_entry_form(const EntryChange& change) {
  if (change.action > EntryAction::remove) return error(Errc::invalid_argument, "unknown action on an entry");
  if (change.kind.empty() || change.kind.find('\0') != std::string::npos) {
    return error(Errc::invalid_argument, "an entry's kind is empty or has a zero byte");
  }
  TRY(check_limit(change.kind.size(), kEntryKindBytesMax, "bytes in an entry's kind"));
  TRY(check_limit(change.key.size(), kEntryKeyBytesMax, "bytes in an entry's key"));
  return check_limit(change.value.size(), kEntryValueBytesMax, "bytes in an entry's value");
}

Result<Revision> stored_revision(const Reader& state, BucketId scope, std::string_view suffix) {
  TRY_LET(const auto entry, kEntryRows.get<Entry>(state, scope, suffix));
  return entry ? entry->revision : kAbsent;
}

/// Call it before the change is made. Only buckets have a log.
Result<> log_entry_change(Context& context, BucketId scope, const EntryChange& change) {
  if (change.action == EntryAction::check || within_group(scope.value) == 0) return {};
  Change logged{.kind = Change::Kind::entry_removed, .key = change.key, .entry_kind = change.kind};
  if (change.action == EntryAction::put) {
    logged.kind = Change::Kind::entry_put;
    logged.value = change.value;
    // A versioned bucket counts from the start, so `load_log_state` alone can tell that a bucket is plain.
    if (change.kind == kVersioningKind) TRY(reserve_sequence(context, scope));
  } else {
    TRY_LET(const Revision found, stored_revision(context.state, scope, entry_suffix(change.kind, change.key)));
    if (found == kAbsent) return {};
  }
  return record_change(context, scope, std::move(logged));
}

Result<Revision> apply_change_entries(Context& context, const ChangeEntries& command) {
  TRY(expect_scope(context.state, command.scope));
  TRY(check_limit(command.token.size(), kIdempotencyKeyBytesMax, "bytes in a token"));
  const std::string receipt = kReceiptRows.key(command.scope, receipt_suffix(Receipt::Kind::entries, command.token));
  if (!command.token.empty()) {
    TRY_LET(const auto first, load<Receipt>(context.state, kReceiptRows.family, receipt));
    Revision revision = kAbsent;
    if (first && !decode(first->outcome, revision)) return corrupt_row(kReceiptRows.family, receipt, "outcome");
    if (first) return revision;
  }
  TRY(check_fence(context, command.fence));
  TRY(apply_entry_changes(context, command.scope, command.changes));
  if (!command.token.empty()) TRY(store_receipt(context, receipt, encode(revision_of(context)), kTokenLifetimeMs));
  return revision_of(context);
}

bool puts_an_entry(const std::any& command) {
  return std::ranges::any_of(std::any_cast<const ChangeEntries&>(command).changes, [](const EntryChange& change) {
    return change.action == EntryAction::put && !change.kind.starts_with(kTableKindPrefix);
  });
}

Result<Bucket> create_bucket_with_entries(Context& context, const CreateBucketWithEntries& command) {
  TRY_LET(const AnswerValue created, apply(context, CreateBucket{command.name, command.location, command.id}));
  const auto& bucket = std::get<Bucket>(created);
  std::vector<EntryChange> changes;
  changes.reserve(command.entries.size());
  for (const InitialEntry& entry : command.entries) {
    changes.push_back({.action = EntryAction::put, .kind = entry.kind, .key = entry.key, .value = entry.value});
  }
  TRY(apply_entry_changes(context, bucket.id, changes));
  return bucket;
}

}  // namespace

extern const CommandType kChangeEntries = command_type<apply_change_entries>(2, puts_an_entry);
extern const CommandType kCreateBucketWithEntries = command_type<create_bucket_with_entries>(2, always_grows);

Revision revision_of(const Context& context) { return revision_at(context.order); }

Result<> check_limit(std::size_t size, std::size_t limit, const char* what) {
  if (size <= limit) return {};
  return client_error(Errc::invalid_argument, "More than " + std::to_string(limit) + " " + what + ".");
}

Result<> check_fence(const Context& context, const std::optional<EntryFence>& fence) {
  if (!fence) return {};
  TRY_LET(const Revision found, stored_revision(context.state, fence->scope, entry_suffix(fence->kind, fence->key)));
  return found != kAbsent && found == fence->revision ? Result<>() : Errc::stale_attempt;
}

Result<> apply_entry_changes(Context& context, BucketId scope, const std::vector<EntryChange>& changes) {
  TRY(check_limit(changes.size(), kEntryChangesMax, "entries in one command"));
  std::set<std::string> named;
  for (const EntryChange& change : changes) {
    TRY(check_entry_form(change));
    const std::string suffix = entry_suffix(change.kind, change.key);
    if (!named.insert(suffix).second) return error(Errc::invalid_argument, "a command names an entry twice");
    if (change.expected) {
      TRY_LET(const Revision found, stored_revision(context.state, scope, suffix));
      if (found != *change.expected) return error(Errc::revision_mismatch, "entry of kind " + change.kind);
    }
    TRY(log_entry_change(context, scope, change));
    if (change.action == EntryAction::remove) kEntryRows.erase(context.state, scope, suffix);
    if (change.action != EntryAction::put) continue;
    if (change.kind == kSettingKind && change.key == kDialectKey) TRY(check_no_leading_slashes(context.state, scope));
    const Entry entry{.value = change.value, .revision = revision_of(context), .modified_ms = context.now_ms};
    kEntryRows.put(context.state, scope, suffix, entry);
  }
  return {};
}

Result<> store_receipt(Context& context, const std::string& key, std::string outcome, std::uint64_t lifetime_ms) {
  // More than one, so that expired receipts go faster than new ones come.
  constexpr std::size_t kErasedMax = 4;
  constexpr Family kFamily = kReceiptRows.family;
  const auto now = static_cast<std::uint64_t>(context.now_ms);
  // The scan starts behind the tombstones of earlier calls. The state's time may have been reset to before that.
  TRY_LET(const auto first, load<std::uint64_t>(context.state, kFamily, keys::first_receipt_expiry()));
  const std::string from = keys::receipt_by_expiry(std::min(first.value_or(now), now), {});
  std::vector<std::string> expired;
  const auto cursor = context.state.scan(kFamily, from, keys::receipt_by_expiry(now, {}));
  for (; cursor->valid() && expired.size() < kErasedMax; cursor->next()) expired.emplace_back(cursor->key());
  TRY(cursor->status());
  // These keys have a scoped key's layout, with the expiry in place of the scope.
  const std::uint64_t next_first = cursor->valid() ? ScopedRows::scope_of(cursor->key()).value : now;
  for (const std::string& row : expired) {
    context.state.erase(kFamily, ScopedRows::suffix_of(row));
    context.state.erase(kFamily, row);
  }
  store(context.state, kFamily, keys::first_receipt_expiry(), next_first);
  store(context.state, kFamily, key, Receipt{.expires_ms = now + lifetime_ms, .outcome = std::move(outcome)});
  put_row(context.state, kFamily, keys::receipt_by_expiry(now + lifetime_ms, key), {});
  return {};
}

}  // namespace firn::metadata
