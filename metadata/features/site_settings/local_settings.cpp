// The rows of a replicated bucket that belong to this site, and their fate when the bucket is replaced.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "apply/catalog.h"
#include "changes/change_rows.h"
#include "firn/metadata/due_keys.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/import.h"
#include "firn/metadata/site_settings.h"
#include "firn/metadata/sites.h"
#include "site_settings/replay_setting.h"

namespace firn::metadata {
namespace {

/// Stores `head` with the counts of the consumers as they are now. The trim job erases rows that are no longer needed.
Result<> recount_consumers(Context& context, BucketId bucket, LogHead head) {
  TRY_LET(const std::vector<Consumer> consumers, load_consumers(context.state, bucket));
  count_consumers(head, consumers);
  if (std::ranges::any_of(consumers, [&](const Consumer& consumer) { return has_work(consumer, head); })) {
    set_busy(context.state, bucket, head, true);
  }
  store_head(context.state, bucket, head);
  return {};
}

std::string_view kind_of_entry(std::string_view row) {
  const std::string_view suffix = ScopedRows::suffix_of(row);
  return suffix.substr(0, suffix.find('\0'));
}

/// A bucket of returned writes keeps its owner, default encryption, locks and the protection of system tables. It loses
/// its policy and ACL, and the ownership controls that would enable the ACLs of its objects.
bool stays_in_returned_bucket(std::string_view row) {
  const std::string_view kind = kind_of_entry(row);
  const std::string_view suffix = ScopedRows::suffix_of(row);
  return kind == kVersioningKind || kind == kLocalOnlyKind || suffix == entry_suffix(kSettingKind, "owner") ||
         suffix == entry_suffix(kSettingKind, "encryption") || suffix == entry_suffix(kSettingKind, "systemTables");
}

Result<> copy_local_entries(Context& context, const std::string& begin, const std::string& end, BucketId shadow) {
  std::vector<std::pair<std::string, Entry>> entries;
  const auto cursor = context.state.scan(kEntryRows.family, begin, end);
  for (; cursor->valid(); cursor->next()) {
    const std::string_view kind = kind_of_entry(cursor->key());
    if (is_replicated_kind(kind) || kind == kLocalOnlyKind) continue;
    TRY_LET(Entry entry, unseal_row<Entry>(kEntryRows.family, cursor->key(), cursor->value()));
    entry.revision = revision_of(context);
    entries.emplace_back(ScopedRows::suffix_of(cursor->key()), std::move(entry));
  }
  TRY(cursor->status());
  for (const auto& [suffix, entry] : entries) kEntryRows.put(context.state, shadow, suffix, entry);
  return {};
}

/// A consumer continues at the shadow's head. It is lost if it had work left, or if the sequence numbers went back.
Consumer moved_consumer(Consumer consumer, const LogHead& from, const LogHead& to) {
  const bool interrupted = has_work(consumer, from) || from.position.sequence > to.position.sequence;
  consumer.lost = interrupted && !consumer.name.starts_with(kPeerConsumerPrefix);
  if (!consumer.lost || consumer.cursor.sequence > to.position.sequence) consumer.cursor = to.position;
  return consumer;
}

/// Erases the rows of one bucket until its budget is spent. The state passes the metadata check after each row.
class Clearing {
 public:
  Clearing(Context& context, BucketId bucket, std::uint32_t limit)
      : context_(context), bucket_(bucket), budget_(limit) {}

  Result<bool> run() {
    TRY(clear(kPinRows, &Clearing::erase_pin));
    TRY(clear(kTableRows, &Clearing::erase_table));
    TRY(clear(kNamespaceRows, nullptr));
    TRY(clear(kEntryRows, nullptr));
    return more_;
  }

 private:
  /// Erases the rows that refer to a row.
  using EraseIndexes = Result<> (Clearing::*)(std::string_view suffix);

  Result<> clear(const ScopedRows& rows, EraseIndexes erase_indexes) {
    if (more_) return {};
    const std::string prefix = rows.key(bucket_);
    const std::string end = end_of_prefix(prefix);
    std::vector<std::string> suffixes;
    const auto cursor = context_.state.scan(rows.family, prefix, end);
    for (; cursor->valid() && !more_; cursor->next()) {
      if (rows.letter == kEntryRows.letter && stays_in_returned_bucket(cursor->key())) continue;
      more_ = suffixes.size() == budget_;
      if (!more_) suffixes.emplace_back(ScopedRows::suffix_of(cursor->key()));
    }
    TRY(cursor->status());
    budget_ -= suffixes.size();
    for (const std::string& suffix : suffixes) {
      if (erase_indexes != nullptr) TRY((this->*erase_indexes)(suffix));
      rows.erase(context_.state, bucket_, suffix);
    }
    return {};
  }

  Result<> erase_pin(std::string_view key) {
    TRY_LET(const auto pin, kPinRows.get<Pin>(context_.state, bucket_, key));
    const Pin found = pin.value_or(Pin{});
    for (const TableId& id : found.tables) kTablePinRows.erase(context_.state, bucket_, encode(id).append(key));
    return {};
  }

  Result<> erase_table(std::string_view id) {
    TRY_LET(const auto table, kTableRows.get<Table>(context_.state, bucket_, id));
    if (table && table->state == TableState::live) unlist_table(context_, *table);
    if (table && table->is_pending()) kPendingRows.erase(context_.state, bucket_, id);
    return {};
  }

  Context& context_;
  const BucketId bucket_;
  std::size_t budget_;
  bool more_ = false;
};

}  // namespace

Result<> reset_lifecycle_consumer(Context& context, BucketId bucket, bool has_rules) {
  TRY_LET(const LogHead head, load_head(context.state, bucket));
  if (has_rules) {
    const Consumer consumer{.bucket = bucket,
                            .name = std::string(kLifecycleConsumer),
                            .cursor = head.position,
                            .scanning = true,
                            .revision = revision_of(context)};
    kConsumerRows.put(context.state, bucket, kLifecycleConsumer, consumer);
  } else {
    TRY_LET(const auto stored, kConsumerRows.get<Consumer>(context.state, bucket, kLifecycleConsumer));
    if (!stored) return {};
    kConsumerRows.erase(context.state, bucket, kLifecycleConsumer);
  }
  return recount_consumers(context, bucket, head);
}

Result<> inherit_local_settings(Context& context, BucketId from, BucketId shadow) {
  // An import has one receipt per version, which is valid only in its own bucket. Other kinds have few entries.
  const std::string receipts = kEntryRows.key(from, entry_suffix(kImportReceiptKind, {}));
  TRY(copy_local_entries(context, kEntryRows.key(from), receipts, shadow));
  TRY(copy_local_entries(context, end_of_prefix(receipts), end_of_prefix(kEntryRows.key(from)), shadow));
  TRY_LET(const LogHead old_head, load_head(context.state, from));
  TRY_LET(const LogHead new_head, load_head(context.state, shadow));
  TRY_LET(const std::vector<Consumer> consumers, load_consumers(context.state, from));
  for (const Consumer& consumer : consumers) {
    kConsumerRows.erase(context.state, from, consumer.name);
    TRY_LET(const auto existing, kConsumerRows.get<Consumer>(context.state, shadow, consumer.name));
    // The shadow has its own lifecycle consumer if it has rules.
    if (existing || consumer.name == kLifecycleConsumer) continue;
    Consumer moved = moved_consumer(consumer, old_head, new_head);
    moved.bucket = shadow;
    moved.revision = revision_of(context);
    kConsumerRows.put(context.state, shadow, moved.name, moved);
  }
  TRY(recount_consumers(context, from, old_head));
  return recount_consumers(context, shadow, new_head);
}

Result<bool> clear_settings(Context& context, BucketId bucket, std::uint32_t limit) {
  TRY(reset_lifecycle_consumer(context, bucket, false));
  return Clearing(context, bucket, limit).run();
}

}  // namespace firn::metadata
