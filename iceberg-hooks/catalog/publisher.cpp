#include "publisher.h"

#include <algorithm>
#include <array>
#include <set>

#include "firn/base/ascii.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/gateway/bucket_access.h"
#include "firn/gateway/system_tables.h"
#include "firn/iceberg/compression.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/own_objects.h"
#include "firn/iceberg/pins.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/shared_location.h"
#include "firn/metadata/system_prefix.h"
#include "firn/objects/store.h"
#include "firn/objects/text_body.h"
#include "offload.h"
#include "outcomes.h"

namespace firn::iceberg {
namespace {

using Action = metadata::TableChange::Action;

/// One delete command's worth. Files beyond it stay as orphans.
constexpr std::size_t kExpiredFilesMax = 1000;

/// The errors with which apply rejects a commit. After any other, the commit may have happened.
constexpr auto kRejections = std::to_array({Errc::revision_mismatch, Errc::precondition_failed, Errc::already_exists,
                                            Errc::no_such_namespace, Errc::no_such_table, Errc::no_such_view,
                                            Errc::location_conflict, Errc::missing_table_file, Errc::stale_attempt});

}  // namespace

Task<std::vector<Loaded>> Publisher::publish(const std::vector<Plan>& plans) {
  const Result<metadata::Revision> revision = co_await write_and_swap(plans);
  if (!revision) {
    if (!maybe_applied_) (void)co_await discard_written();
    co_return revision.error();
  }
  for (std::size_t i = 0; i < plans.size(); ++i) {
    if (!plans[i].after) continue;
    results_[i].version = *revision;
    documents_.keep(results_[i], metadata_files_[&plans[i]]);
    (void)co_await remove_expired(plans[i]);
  }
  co_return std::move(results_);
}

Task<metadata::Revision> Publisher::write_and_swap(const std::vector<Plan>& plans) {
  metadata::CommitTables command{.bucket = caller_.warehouse.id, .fence = caller_.fence};
  for (const Plan& plan : plans) {
    CO_TRY_LET(metadata::TableChange change, co_await prepare(plan));
    if (plan.after) {
      results_.push_back({change.id, metadata::kAbsent, change.pointer.metadata_location, plan.after});
    } else {
      results_.push_back({change.id, plan.row->version, plan.row->pointer.metadata_location, plan.before});
    }
    command.changes.push_back(std::move(change));
  }
  command.idempotency = remembered(caller_, to_string(results_.front().id));
  // A failure expires the request's token, so the next attempt takes a new barrier.
  auto change = co_await caller_.client_or(store_.metadata()).execute(std::move(command));
  if (change) co_return applied(std::move(change));

  const Errc code = change.error().code;
  maybe_applied_ = std::ranges::count(kRejections, code) == 0;
  if (maybe_applied_ && caller_.is_own_job()) co_return error(Errc::ambiguous, std::string(to_string(code)));
  if (maybe_applied_ || code == Errc::location_conflict || code == Errc::missing_table_file ||
      code == Errc::stale_attempt)
    co_return change.error();
  co_return Errc::revision_mismatch;  // Planning again finds the cause, and the table that it concerns.
}

Task<metadata::TableChange> Publisher::prepare(const Plan& plan) {
  metadata::TableChange change{.id = plan.row ? plan.row->id : random_uuid(), .kind = plan.kind, .name = plan.name};
  if (plan.row) change.expected_version = plan.row->version;
  if (!plan.after) co_return change;
  if (plan.before && plan.before->table && plan.after->table) {
    CO_TRY(check_successor(*plan.before->table, *plan.after->table));
    // A job has all rights, so it could claim any location.
    CO_TRY(FIRN_INVARIANT(!caller_.is_own_job() || plan.after->location() == plan.before->location()));
  }
  CO_TRY(co_await protect_system_table(plan));

  const std::string& warehouse = caller_.warehouse.name;
  const std::string previous = plan.row ? plan.row->pointer.metadata_location : std::string();
  change.action = plan.row ? Action::update : Action::create;
  change.pointer.uuid = plan.after->uuid();
  CO_TRY_LET(change.pointer.location, key_prefix(warehouse, plan.after->location()));
  MetadataFile file{plan.file_location, plan.file ? plan.file->key : std::string()};
  if (!plan.file) {
    CO_TRY_LET(file, next_metadata_file(warehouse, *plan.after, plan.registers ? plan.file_location : previous));
    const bool is_shared = plan.after->table && has_shared_location(*plan.after->table);
    const bool in_location = file.key.starts_with(*change.pointer.location + (is_shared ? "metadata/" : ""));
    const KeyUse write{.action = "s3:PutObject", .key = file.key, .only_deny = in_location};
    CO_TRY(co_await caller_.may(write));
    // The commits of jobs may free space.
    if (!caller_.is_own_job()) {
      CO_TRY(co_await gateway::check_room(store_, caller_.warehouse, plan.after->text.size(), caller_.token()));
    }
  }
  change.pointer.metadata_location = file.location;

  CO_TRY(co_await write_new_files(plan));
  if (plan.after->table) CO_TRY(co_await pin_files(plan, change));
  if (plan.registers) {
    change.needs_pinning = plan.kind == metadata::TableKind::table;
    change.unsettle = change.needs_pinning && plan.row;
    change.guard_off = plan.guard_off;
  }
  if (plan.file) {
    change.pins.push_back(*plan.file);
  } else {
    CO_TRY_LET(metadata::PinnedFile written, co_await write_metadata(file, plan));
    change.pins.push_back(std::move(written));
  }
  if (const auto key = key_in(warehouse, previous); key && *key != file.key) change.unpin.emplace_back(*key);
  co_return change;
}

/// A user's request may have been allowed before the name was reserved, and have waited until the table existed.
Task<> Publisher::protect_system_table(const Plan& plan) {
  const bool is_request = caller_.authorize && !caller_.is_own_job();
  if (!is_request || !plan.row || !plan.row->pointer.location ||
      !plan.row->pointer.location->starts_with(metadata::kSystemTablePrefix)) {
    co_return Unit{};
  }
  const std::string name = plan.name.levels.front() + '/' + plan.name.name;
  CO_TRY_LET(const bool is_system, co_await gateway::is_system_table(store_, caller_.warehouse.name, name));
  if (is_system) co_return client_error(Errc::access_denied, "Only Firn writes a system table.");
  co_return Unit{};
}

Task<metadata::PinnedFile> Publisher::write_metadata(const MetadataFile& file, const Plan& plan) {
  const std::string& text = plan.after->text;
  objects::PutRequest request{
      .bucket = caller_.warehouse.id, .key = file.key, .cause = cause(), .token = caller_.token()};
  request.attributes.content_type = file.is_compressed ? "application/gzip" : "application/json";
  if (file.is_compressed) {
    const auto pack = [&text] { return gzip(text); };
    CO_TRY_LET(const std::string packed, co_await offload<std::string>(runtime_, text.size(), pack));
    co_return co_await write(file.key, packed, request.attributes);
  }
  std::optional<WrittenFile>& written = metadata_files_[&plan];
  if (const auto previous = plan.before ? documents_.find_written(*plan.row) : std::nullopt) {
    CO_TRY_LET(written, co_await write_after_prefix(store_, request, text, *previous, plan.before->text));
  }
  if (written) {
    written_.push_back(file.key);
  } else {
    CO_TRY_LET(const metadata::PinnedFile version, co_await write(file.key, text, request.attributes));
    written = WrittenFile{version, text.size()};
  }
  co_return written->version;
}

Task<> Publisher::pin_files(const Plan& plan, metadata::TableChange& change) {
  if (plan.registers && !plan.checks_files)
    co_return co_await pins_.check_registration(caller_.warehouse, *plan.after->table);
  const std::string location = *change.pointer.location;
  Pins::Commit commit{.before = plan.before ? &*plan.before->table : nullptr, .after = &*plan.after->table};
  commit.token = caller_.token();
  const bool lends_location = caller_.is_own_job() || !has_shared_location(*commit.after);
  if (caller_.authorize) {
    commit.may_read = [&](std::string_view key) {
      const metadata::TableName* table = lends_location && key.starts_with(location) ? &plan.name : nullptr;
      return caller_.authorize({.action = "s3:GetObject", .key = key, .table = table});
    };
  }
  commit.may_pin = [&](const metadata::PinnedFile& file) { return may_pin(plan, location, file); };
  co_return co_await pins_.prepare(caller_.warehouse, commit, change);
}

/// A pin keeps a file's owner from changing it. Outside the location, that needs the right to change the file.
Task<bool> Publisher::may_pin(const Plan& plan, std::string_view location, const metadata::PinnedFile& file) {
  if (file.key.starts_with(location)) co_return true;
  // A job adds no such file: the commit that did has decided.
  if (caller_.is_own_job()) co_return file.order.has_value();
  for (const std::string_view action : {"s3:DeleteObject", "s3:PutObject"}) {
    const KeyUse change{.action = action, .key = file.key};
    const Result<> allowed = co_await caller_.may(change);
    if (allowed) co_return true;
    if (allowed.code() != Errc::access_denied) co_return allowed.error();
  }
  // An unpinned manifest could name other files later, and a job pins all files of a registered table.
  if (!file.order && !plan.registers) co_return false;
  co_return client_error(Errc::access_denied,
                         fmt::format("The table would keep s3://{}/{} from being changed. That needs s3:PutObject or "
                                     "s3:DeleteObject on it",
                                     caller_.warehouse.name, file.key));
}

Task<> Publisher::write_new_files(const Plan& plan) {
  for (const Plan::NewFile& file : plan.new_files) {
    const KeyUse use{.action = "s3:PutObject", .key = file.key, .only_deny = true};
    CO_TRY(co_await caller_.may(use));
    CO_TRY(co_await gateway::check_room(store_, caller_.warehouse, file.bytes.size(), caller_.token()));
    metadata::Attributes attributes;
    attributes.encryption = plan.encryption;
    CO_TRY(co_await write(file.key, file.bytes, std::move(attributes)));
  }
  co_return Unit{};
}

Task<metadata::PinnedFile> Publisher::write(const std::string& key, const std::string& bytes,
                                            metadata::Attributes attributes) {
  objects::PutRequest request{.bucket = caller_.warehouse.id, .key = key};
  request.attributes = std::move(attributes);
  request.cause = cause();
  request.token = caller_.token();
  objects::TextBody body(bytes);
  CO_TRY_LET(const objects::PutResult put, co_await store_.put(std::move(request), body));
  written_.push_back(key);
  co_return metadata::PinnedFile{key, put.committed.order};
}

/// The files that this commit dropped from the metadata log, if the table asks for their deletion.
std::vector<std::string> Publisher::expired_metadata_files(const Plan& plan) const {
  if (!plan.before || !plan.after->table || !plan.after->is_enabled(kDeleteAfterCommitProperty, false) ||
      !plan.after->is_enabled("gc.enabled", true)) {
    return {};
  }
  const std::vector<std::string> log = plan.after->table->previous_metadata_files();
  const std::set<std::string_view> kept(log.begin(), log.end());
  std::vector<std::string> keys;
  for (const std::string& path : plan.before->table->previous_metadata_files()) {
    const auto key = key_in(caller_.warehouse.name, path);
    // A registered log can name any file.
    const bool own = key && plan.row->pointer.location && key->starts_with(*plan.row->pointer.location) &&
                     key->ends_with(".metadata.json");
    if (own && !kept.contains(path) && keys.size() < kExpiredFilesMax) keys.emplace_back(*key);
  }
  return keys;
}

Task<> Publisher::remove_expired(const Plan& plan) {
  std::vector<std::string> keys;
  for (const std::string& key : expired_metadata_files(plan)) {
    const KeyUse use{.action = "s3:DeleteObject", .key = key, .table = &plan.name};
    const Result<> allowed = co_await caller_.may(use);
    if (allowed) keys.push_back(key);
  }
  co_return co_await remove(keys);
}

metadata::Cause Publisher::cause() const { return caller_.is_own_job() ? maintenance_cause() : caller_.cause; }

/// A failure leaves orphans and nothing worse, so callers go on.
Task<> Publisher::discard_written() {
  const auto deleted = co_await delete_own_objects(store_, caller_.warehouse.id, written_);
  if (!deleted) {
    log::warn("cannot delete the metadata files of a failed commit in {}: {}", caller_.warehouse.name,
              to_string(deleted.error().code));
  }
  co_return Unit{};
}

/// In a versioned bucket the files stay as noncurrent versions, as if an engine had deleted them.
Task<> Publisher::remove(const std::vector<std::string>& keys) {
  if (keys.empty()) co_return Unit{};
  std::vector<metadata::DeleteObject> objects;
  for (const std::string& key : keys) objects.push_back({.key = key, .cause = cause()});
  const auto removed = co_await store_.remove(caller_.warehouse.id, std::move(objects));
  if (!removed) {
    log::warn("cannot delete {} unused metadata files in {}: {}", keys.size(), caller_.warehouse.name,
              to_string(removed.error().code));
  }
  co_return Unit{};
}

Result<> check_successor(const TableMetadata& before, const TableMetadata& after) {
  TRY(FIRN_INVARIANT(before.uuid().empty() || equal_ignoring_case(before.uuid(), after.uuid())));
  // A number that is used twice applies deletes to the wrong rows, or gives two rows one id.
  const auto falls = [&](std::string_view counter) {
    return optional_number(after.json(), counter) < optional_number(before.json(), counter);
  };
  TRY(FIRN_INVARIANT(before.format_version() < 2 || !falls("last-sequence-number")));
  TRY(FIRN_INVARIANT(before.format_version() < 3 || !falls("next-row-id")));
  // Only the files of the snapshots after the earlier ones get pins.
  const HistoryList &earlier = before.history().snapshots, &all = after.history().snapshots;
  if (!after.extends_snapshots() || earlier.empty()) return Unit{};
  return FIRN_INVARIANT(all.size() >= earlier.size() &&
                        all[earlier.size() - 1].snapshot_id() == earlier.back().snapshot_id());
}

}  // namespace firn::iceberg
