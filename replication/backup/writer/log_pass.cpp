#include "writer/log_pass.h"

#include <algorithm>
#include <boost/algorithm/string/classification.hpp>
#include <boost/algorithm/string/split.hpp>
#include <functional>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/hash/checksum.h"
#include "firn/iceberg/s3_path.h"
#include "firn/metadata/checked_change.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/site_settings.h"

namespace firn::bucket_backup {
namespace {

using metadata::Change;
using ChangeKind = Change::Kind;

constexpr std::int64_t kLookupsAtOnce = 32;

bool adds_version(const Change& change) {
  return change.kind == ChangeKind::put || change.kind == ChangeKind::upload_completed ||
         change.kind == ChangeKind::marker_added;
}

bool changes_tags_or_lock(const Change& change) {
  return change.kind == ChangeKind::tags_changed || change.kind == ChangeKind::tags_removed ||
         change.kind == ChangeKind::retention_changed || change.kind == ChangeKind::legal_hold_changed;
}

}  // namespace

std::uint64_t hash_of_catalog_file(std::string_view key) { return xxh3(as_bytes(key)); }

LogPass::LogPass(const push::Link& link, std::string bucket, metadata::Position after)
    : link_(link), bucket_(std::move(bucket)), reader_(link.store.metadata(), link.bucket, after) {}

void LogPass::note(const Change& change) {
  if (first_change_ms_ == 0) first_change_ms_ = change.time_ms;
  note_setting(change);
  if (is_left_out(change.key)) return;
  if (change.kind == ChangeKind::version_removed) return note_removal(change);
  const bool changes_current = changes_tags_or_lock(change) && !metadata::is_acl_change(change) && change.record &&
                               change.record->noncurrent_since_ms == 0;
  if (!adds_version(change) && !changes_current) return;
  work_.set(change.key, {change.delete_marker ? std::nullopt : change.record,
                         changes_current ? Wanted::Target::may_have_it : Wanted::Target::outdated});
  sequences_[change.key] = change.version.sequence;
  lookups_.erase(change.key);
}

void LogPass::note_removal(const Change& change) {
  const std::uint64_t removed = change.version.sequence;
  if (const auto lookup = lookups_.find(change.key); lookup != lookups_.end()) {
    auto& highest = lookup->second.removed_sequence;
    if (highest) highest = std::max(*highest, removed);
    return;
  }
  const auto known = sequences_.find(change.key);
  if (known != sequences_.end() && known->second > removed) return;
  lookups_[change.key] = {known == sequences_.end() ? std::optional(removed) : std::nullopt};
  work_.set(change.key, {});
}

void LogPass::note_setting(const Change& change) {
  const auto cursor = settings_ ? metadata::settings_cursor(change) : std::nullopt;
  if (!settings_ || !cursor) return;
  if (metadata::removes_setting(change)) {
    settings_->erase(*cursor);
  } else {
    settings_->insert_or_assign(*cursor, change);
  }
}

Task<> LogPass::read_page(std::uint64_t last_sequence) {
  if (link_.stopping()) co_return Errc::cancelled;
  CO_TRY_LET(const std::vector<Change> changes, co_await reader_.next(metadata::kPageRowsMax, last_sequence));
  for (const Change& change : changes) {
    CO_TRY(FIRN_INVARIANT(!adds_version(change) || change.delete_marker || change.record));
    note(change);
  }
  co_return Unit{};
}

Task<bool> LogPass::read() {
  do {
    CO_TRY(co_await read_page(UINT64_MAX));
  } while (reader_.has_more() && !work_.is_full());
  co_return !reader_.has_more();
}

Result<> LogPass::export_settings(Point& point) const {
  for (const auto& [cursor, row] : settings_.value()) {
    if (row.kind == ChangeKind::entry_put) {
      point.settings.push_back({row.entry_kind, row.key, row.value});
    } else if (row.entry_kind == metadata::kNamespaceChange) {
      TRY_LET(metadata::Namespace stored, metadata::decode_value<metadata::Namespace>(row.value));
      PointNamespace& space = point.namespaces.emplace_back(PointNamespace{{}, std::move(stored.properties)});
      boost::algorithm::split(space.levels, row.key, boost::algorithm::is_any_of("\x1f"));
    } else {
      TRY_LET(metadata::Table table, metadata::decode_value<metadata::Table>(row.value));
      const auto key = iceberg::key_in(bucket_, table.pointer.metadata_location);
      if (table.state != metadata::TableState::live || is_left_out(key.value_or(""))) continue;
      point.tables.push_back({table.kind, std::move(table.name), std::move(table.pointer.metadata_location),
                              std::move(table.pointer.location), table.guard_off, std::move(table.policy)});
    }
  }
  return {};
}

// The pages have different positions. The changes up to the last one bring all of them to that position.
Task<Point> LogPass::take_point(std::vector<std::uint64_t>& catalog_files) {
  Point point{.bucket = bucket_};
  settings_.emplace();
  for (metadata::ScanSettings query{link_.bucket};;) {
    CO_TRY_LET(const metadata::SettingsPage page, co_await link_.store.metadata().read(query));
    for (const Change& row : page.rows) note_setting(row);
    point.position = page.position.sequence;
    if (!page.next) break;
    query.after = *page.next;
  }
  point.time_ms = system_clock_source().now_unix_ms();
  while (position().sequence < point.position) CO_TRY(co_await read_page(point.position));
  CO_TRY(FIRN_INVARIANT(position().sequence == point.position));
  CO_TRY(export_settings(point));

  const std::vector<std::uint64_t> sent = std::exchange(catalog_files, {});
  for (const PointTable& table : point.tables) {
    const std::string key(iceberg::key_in(bucket_, table.metadata_location).value_or(""));
    if (key.empty()) continue;
    named_files_.push_back(key);
    catalog_files.push_back(hash_of_catalog_file(key));
    if (std::ranges::binary_search(sent, catalog_files.back())) continue;
    if (lookups_.contains(key) || !work_.keys.contains(key)) lookups_[key] = {};
  }
  std::ranges::sort(catalog_files);
  std::ranges::sort(named_files_);
  co_return point;
}

Task<> LogPass::look_up(std::string key, Lookup lookup) {
  // Without versioning, a removal leaves nothing.
  if (!is_versioned_ && work_.keys.contains(key)) co_return Unit{};
  const metadata::ScanVersions query{.bucket = link_.bucket,
                                     .prefix = key,
                                     .exact = true,
                                     .after = metadata::ScanPoint{key, position().sequence + 1},
                                     .limit = 1};
  CO_TRY_LET(auto page, co_await link_.store.metadata().read(query));
  looked_up_.insert(key);
  metadata::Object* const newest = page.rows.empty() ? nullptr : &page.rows.front().object;
  if (newest != nullptr && lookup.removed_sequence && newest->version.sequence > *lookup.removed_sequence) {
    work_.keys.erase(key);
  } else if (newest != nullptr && !newest->delete_marker) {
    work_.set(key, {std::move(*newest), Wanted::Target::may_have_it});
  } else {
    work_.set(key, {});
  }
  co_return Unit{};
}

/// A lookup sees the key as it was at the position, unless a later change has destroyed one of its versions.
Task<> LogPass::check_lookups_were_exact() {
  metadata::ChangeReader later(link_.store.metadata(), link_.bucket, position());
  const metadata::ReadChanges query{link_.bucket, position().sequence, 1};
  CO_TRY_LET(const metadata::ChangePage now, co_await link_.store.metadata().read(query));
  while (later.position().sequence < now.head.sequence) {
    CO_TRY_LET(const std::vector<Change> changes, co_await later.next(metadata::kPageRowsMax, now.head.sequence));
    for (const Change& change : changes) {
      const bool destroys =
          change.kind == ChangeKind::version_removed || (adds_version(change) && change.version.is_null());
      if (destroys && looked_up_.contains(change.key)) co_return Errc::revision_mismatch;
    }
  }
  co_return Unit{};
}

Task<WorkList> LogPass::finish() {
  if (!lookups_.empty()) {
    CO_TRY_LET(const auto versioning, co_await metadata::read_versioning(link_.store.metadata(), link_.bucket));
    is_versioned_ = versioning.state != metadata::Versioning::State::off;
  }
  const std::vector<std::pair<std::string, Lookup>> lookups(lookups_.begin(), lookups_.end());
  Budget window(kLookupsAtOnce);
  const std::function<Task<>(std::size_t)> each = [&](std::size_t i) {
    return look_up(lookups[i].first, lookups[i].second);
  };
  CO_TRY(co_await run_in_window(window, lookups.size(), 1, each));
  // Without a point, the later change corrects the key before the next one.
  if (settings_ && !looked_up_.empty()) CO_TRY(co_await check_lookups_were_exact());
  std::vector<std::string> unnamed;
  for (const auto& [key, wanted] : work_.keys) {
    if (wanted.version && !std::ranges::binary_search(named_files_, key)) unnamed.push_back(key);
  }
  CO_TRY(co_await drop_catalog_files(link_, work_, std::move(unnamed)));
  co_return std::move(work_);
}

}  // namespace firn::bucket_backup
