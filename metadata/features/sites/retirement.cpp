// The steps that empty a retired bucket. Locked versions and changes that only this site has are kept.
#include <algorithm>
#include <utility>

#include "apply/buckets.h"
#include "changes/change_hash.h"
#include "changes/change_rows.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/site_settings.h"
#include "lifecycle/due_rows.h"
#include "replay/holes.h"
#include "rows/bytes.h"
#include "site_settings/replay_setting.h"
#include "sites/site_rows.h"
#include "typed/define.h"
#include "versions/key_versions.h"
#include "versions/object_lock.h"
#include "versions/version_editor.h"
#include "versions/version_rows.h"

namespace firn::metadata {
namespace {

using Phase = Retirement::Phase;

/// The work of one command, so that writes get their turn.
constexpr std::uint32_t kRowsPerStep = 250;
constexpr std::size_t kSlicesPerStep = 2000;

std::string mark_key(BucketId bucket, std::string_view key, const VersionId& version) {
  std::string row = kChangedVersionRows.key(bucket);
  append_big(row, version.nonce);
  return row.append(key);
}

/// Null versions of one key share an id, so the id alone does not tell.
bool is_same_version(const Object& a, const Object& b) {
  return a.modified_ms == b.modified_ms && a.size_bytes == b.size_bytes && a.etag == b.etag;
}

LostChange describe_catalog_change(const Change& change) {
  LostChange lost{.kind = LostChange::Kind::table_commit, .action = change.entry_kind, .name = change.key};
  std::ranges::replace(lost.name, '\x1F', '.');
  if (change.entry_kind != kTableChange) return lost;
  const Result<Table> table = decode_value<Table>(change.value);
  if (!table) return lost;
  lost.action = table->kind == TableKind::view ? "view" : "table";
  if (table->state == TableState::dropped) lost.action += "-dropped";
  lost.name.clear();
  for (const std::string& level : table->name.levels) lost.name += level + ".";
  lost.name += table->name.name;
  lost.detail = table->pointer.metadata_location;
  return lost;
}

Result<Page<LostChange>> lost_changes_of(const Reader& state, const Retirement& retirement) {
  const auto take = [](std::string_view key, std::string_view value,
                       std::vector<LostChange>& rows) -> Result<std::size_t> {
    TRY_LET(LostChange lost, unseal_row<LostChange>(kLostChangeRows.family, key, value));
    rows.push_back(std::move(lost));
    return value.size();
  };
  const PageRange range{kLostChangeRows.family, kLostChangeRows.key(retirement.bucket),
                        sequence_key(kLostChangeRows, retirement.bucket, retirement.sequence), kPageRowsMax};
  return scan_page<LostChange>(state, range, take);
}

/// One command's work on a retired bucket.
class Step {
 public:
  Step(Context& context, Retirement& retirement) : context_(context), state_(retirement), bucket_(retirement.bucket) {}

  /// Returns whether the bucket is still retired.
  Result<bool> run(const AdvanceRetirement& command) {
    TRY(find_successor());
    if (!command.returned_name.empty()) return publish(command.returned_name);
    switch (state_.phase) {
      case Phase::reading_log:
        TRY(read_log());
        break;
      case Phase::clearing:
        TRY(clear());
        break;
      case Phase::sweeping:
        TRY(sweep());
        break;
      case Phase::unmarking:
        return unmark();
      case Phase::reporting:
        if (command.report_page == state_.report_pages + 1) TRY(erase_reported());
        break;
      case Phase::naming:
        break;
    }
    return true;
  }

 private:
  /// The successor is found by its name, because it may have been replaced in turn.
  Result<> find_successor() {
    TRY_LET(const auto named, load<Bucket>(context_.state, Family::buckets, keys::bucket_by_name(state_.name)));
    if (!named) return {};
    TRY_LET(const Binding own, expect_binding(context_, bucket_));
    TRY_LET(const auto binding, load_binding(context_.state, named->id));
    // A successor that has left replication since has no binding.
    const bool same = binding ? binding->uuid == own.uuid : named->id == own.counterpart;
    if (same) successor_ = binding.value_or(Binding{.bucket = named->id});
    return {};
  }

  Result<std::optional<KeyedVersion>> find_in_successor(std::string_view key, std::optional<VersionId> version) const {
    if (!successor_) return std::optional<KeyedVersion>();
    return load_version(context_.state, successor_->bucket, key, version);
  }

  Result<> read_log() {
    TRY_LET(const LogHead head, load_head(context_.state, bucket_));
    const std::uint64_t end = state_.fork ? head.position.sequence : 0;
    for (std::uint32_t rows = 0; rows < kRowsPerStep && state_.sequence < end; ++rows) {
      TRY_LET(const auto change, load_change(context_.state, bucket_, state_.sequence + 1));
      if (change) {
        TRY(note_change(*change));
        ++state_.sequence;
        continue;
      }
      state_.log_trimmed = true;
      // The rows that are left still tell of lost changes.
      const auto next = context_.state.scan(kChangeRows.family, sequence_key(kChangeRows, bucket_, state_.sequence + 1),
                                            end_of_prefix(kChangeRows.key(bucket_)));
      TRY(next->status());
      state_.sequence = next->valid() ? sequence_of(next->key()) - 1 : end;
    }
    if (state_.sequence >= end) state_.phase = Phase::clearing;
    return {};
  }

  Result<> note_change(const Change& change) {
    using Kind = Change::Kind;
    if (change.kind == Kind::marker_added || change.kind == Kind::version_removed) return note_deletion(change);
    if (change.kind <= Kind::legal_hold_changed) {
      put_row(context_.state, kChangedVersionRows.family, mark_key(bucket_, change.key, change.version), {});
    } else if (change.kind == Kind::catalog_changed) {
      note_lost(change, describe_catalog_change(change));
    } else if (change.kind == Kind::entry_put || change.kind == Kind::entry_removed) {
      if (change.entry_kind == kWriterKind || !is_replicated_kind(change.entry_kind)) return {};
      note_lost(change, {.kind = LostChange::Kind::setting,
                         .action = change.kind == Kind::entry_put ? "set" : "removed",
                         .name = change.entry_kind + (change.key.empty() ? "" : "/") + change.key});
    }
    return {};
  }

  /// A deletion is lost only if the successor still has the object or version.
  Result<> note_deletion(const Change& change) {
    const bool of_key = change.kind == Change::Kind::marker_added;
    TRY_LET(const auto found, find_in_successor(change.key, of_key ? std::nullopt : std::optional(change.version)));
    if (!found || (of_key && found->object.delete_marker)) return {};
    const char* const removal = change.delete_marker ? "marker_removed" : "version_removed";
    note_lost(change,
              {.action = of_key ? "marker_added" : removal, .name = change.key, .detail = to_string(change.version)});
    return {};
  }

  void note_lost(const Change& change, LostChange lost) {
    lost.sequence = change.position.sequence;
    lost.time_ms = change.time_ms;
    store(context_.state, kLostChangeRows.family, sequence_key(kLostChangeRows, bucket_, lost.sequence), lost);
    ++state_.lost_changes;
  }

  Result<> clear() {
    TRY(remove_consumers(context_, bucket_, {}));
    TRY_LET(const LogHead head, load_head(context_.state, bucket_));
    if (head.rows + head.held_rows > 0) return {};
    std::uint32_t budget = kRowsPerStep;
    TRY_LET(const bool uploads_remain, drop_uploads(context_, bucket_, budget));
    if (uploads_remain) return {};
    TRY_LET(const bool settings_remain, clear_settings(context_, bucket_, kRowsPerStep));
    if (settings_remain) return {};
    TRY_LET(const std::uint32_t due, drop_due_rows(context_, bucket_, kRowsPerStep));
    if (due < kRowsPerStep) state_.phase = Phase::sweeping;
    return {};
  }

  Result<bool> is_kept(std::string_view key, const Object& version) const {
    if (version.delete_marker || state_.reason == Retirement::Reason::discarded) return false;
    if (successor_) {
      // The source could not read the version, so this may be the last good copy.
      TRY_LET(const bool skipped, is_hole(context_.state, *successor_, key, version.version));
      if (skipped) return true;
    }
    TRY_LET(const auto mark,
            get_row(context_.state, kChangedVersionRows.family, mark_key(bucket_, key, version.version)));
    const bool changed = mark || state_.log_trimmed;
    const bool locked = !check_removable(version.attributes, context_.command_ms, false);
    if (!changed && !locked) return false;
    TRY_LET(const auto other, find_in_successor(key, version.version));
    if (!other) return true;
    if (changed) return hash_record(other->object) != hash_record(version);
    // A writer with a wrong clock may have shortened compliance retention.
    const Retention& retention = other->object.attributes.retention;
    return !is_same_version(other->object, version) ||
           !check_retention_change(version.attributes.retention, retention, context_.command_ms, true);
  }

  Result<> sweep() {
    const ScanVersions scan{.bucket = bucket_, .after = state_.swept, .limit = kRowsPerStep};
    TRY_LET(const Page<KeyedVersion> page, scan_versions(context_.state, scan));
    VersionEditor editor(context_, bucket_);
    for (const KeyedVersion& listed : page.rows) {
      if (editor.moved_slices() >= kSlicesPerStep) return {};
      state_.swept = ScanPoint{listed.key, listed.object.version.sequence};
      TRY_LET(const bool kept, is_kept(listed.key, listed.object));
      if (kept) {
        ++state_.kept_versions;
        state_.kept_bytes += listed.object.size_bytes;
        continue;
      }
      // The removal of a newer version may have made this one the newest.
      TRY_LET(const auto found, load_version(context_.state, bucket_, listed.key, listed.object.version));
      if (found) TRY(editor.remove(listed.key, found->object));
    }
    if (!page.truncated) state_.phase = Phase::unmarking;
    return {};
  }

  Result<bool> unmark() {
    const std::string prefix = kChangedVersionRows.key(bucket_);
    const auto cursor =
        context_.state.scan(kChangedVersionRows.family, std::max(prefix, state_.unmarked_to), end_of_prefix(prefix));
    for (std::uint32_t rows = 0; cursor->valid(); cursor->next(), ++rows) {
      state_.unmarked_to = cursor->key();
      if (rows == kRowsPerStep) return true;
      context_.state.erase(kChangedVersionRows.family, state_.unmarked_to);
    }
    TRY(cursor->status());
    if (state_.kept_versions + state_.lost_changes == 0) return drop();
    TRY(prepare_report());
    return true;
  }

  /// Few rows are left by now, so one command takes them all.
  Result<bool> drop() {
    TRY_LET(const bool more, drop_scope(context_, bucket_, kRowsPerStep));
    if (more) return true;
    context_.progress.next_bucket = std::max(context_.progress.next_bucket, bucket_.value + 1);
    context_.state.erase(Family::buckets, keys::bucket_by_id(bucket_));
    context_.state.erase(Family::buckets, keys::bucket_usage(bucket_));
    return false;
  }

  Result<> prepare_report() {
    put_entry(context_, bucket_, kLocalOnlyKind, {}, {});
    // Default retention would lock the report.
    TRY_LET(Versioning versioning, load_versioning(context_.state, bucket_));
    versioning.default_retention = {};
    if (versioning.object_lock) put_entry(context_, bucket_, kVersioningKind, {}, encode_value(versioning));
    TRY(set_log_mode(context_, bucket_, LogMode::local));
    for (std::uint32_t number = 1; state_.report_prefix.empty(); ++number) {
      const ScanVersions scan{.bucket = bucket_,
                              .prefix = number == 1 ? "firn-report/" : "firn-report-" + std::to_string(number) + "/",
                              .limit = 1};
      TRY_LET(const Page<KeyedVersion> page, scan_versions(context_.state, scan));
      if (page.rows.empty()) state_.report_prefix = scan.prefix;
    }
    state_.sequence = 0;
    state_.phase = Phase::reporting;
    return {};
  }

  Result<> erase_reported() {
    TRY_LET(const Page<LostChange> page, lost_changes_of(context_.state, state_));
    for (const LostChange& lost : page.rows) {
      context_.state.erase(kLostChangeRows.family, sequence_key(kLostChangeRows, bucket_, lost.sequence));
      state_.sequence = lost.sequence;
    }
    ++state_.report_pages;
    if (!page.truncated) state_.phase = Phase::naming;
    return {};
  }

  /// The limit on the number of buckets does not apply: the data must become reachable.
  Result<bool> publish(const std::string& name) {
    if (state_.phase != Phase::naming) return site_conflict("The retired bucket is not ready.");
    const std::string key = keys::bucket_by_name(name);
    TRY_LET(const auto own, get_row(context_.state, Family::buckets, key));
    TRY_LET(const auto assigned, get_row(context_.state, Family::buckets, keys::assigned_bucket(name)));
    if (own || assigned) return error(Errc::bucket_already_owned_by_you);
    const Bucket bucket{.id = bucket_, .name = name, .created_ms = context_.now_ms};
    store(context_.state, Family::buckets, key, bucket);
    put_row(context_.state, Family::buckets, keys::bucket_by_id(bucket_), name);
    ++context_.progress.buckets;
    context_.outcome.created = bucket;
    return false;
  }

  Context& context_;
  Retirement& state_;
  const BucketId bucket_;
  std::optional<Binding> successor_;
};

Result<std::optional<Retirement>> advance_retirement(Context& context, const AdvanceRetirement& command) {
  TRY_LET(auto retirement, kRetirementRows.get<Retirement>(context.state, command.bucket, {}));
  if (!retirement) return retirement;
  TRY_LET(const bool remains, Step(context, *retirement).run(command));
  if (remains) {
    kRetirementRows.put(context.state, command.bucket, {}, *retirement);
    return retirement;
  }
  kRetirementRows.erase(context.state, command.bucket, {});
  kBindingRows.erase(context.state, command.bucket, {});
  return std::optional<Retirement>();
}

Result<Page<Retirement>> list_retirements(const Reader& state, const ListRetirements&) {
  const auto take = [](std::string_view key, std::string_view value,
                       std::vector<Retirement>& rows) -> Result<std::size_t> {
    TRY_LET(Retirement retirement, unseal_row<Retirement>(kRetirementRows.family, key, value));
    rows.push_back(std::move(retirement));
    return value.size();
  };
  return scan_page<Retirement>(state, {kRetirementRows.family, kRetirementRows.prefix(), {}, kPageRowsMax}, take);
}

Result<Page<LostChange>> list_lost_changes(const Reader& state, const ListLostChanges& query) {
  TRY_LET(const auto retirement, kRetirementRows.get<Retirement>(state, query.bucket, {}));
  if (!retirement) return Errc::no_such_bucket;
  return lost_changes_of(state, *retirement);
}

}  // namespace

extern const CommandType kAdvanceRetirement = command_type<advance_retirement>(2, never_grows);
extern const QueryType kListRetirements = query_type<list_retirements>(1, Snapshot::no);
extern const QueryType kListLostChanges = query_type<list_lost_changes>(1, Snapshot::yes);

}  // namespace firn::metadata
