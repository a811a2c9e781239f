#include "purge.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include "file_walk.h"
#include "firn/base/ascii.h"
#include "firn/base/gather.h"
#include "firn/base/invariant.h"
#include "firn/iceberg/pin_owners.h"
#include "firn/iceberg/purge_cause.h"
#include "firn/iceberg/trash_layout.h"
#include "firn/metadata/table_queue.h"
#include "release.h"

namespace firn::iceberg {
namespace {

using metadata::Table;
using Deletes = std::vector<metadata::DeleteObject>;

constexpr auto kLastingErrors = std::to_array({Errc::no_such_key, Errc::precondition_failed, Errc::object_pinned,
                                               Errc::object_locked, Errc::insufficient_storage});

/// Tables registered before the drop are always covered. This bounds how late a purge notices a later registration.
constexpr std::chrono::seconds kCheckReuseMax{1};

/// A registered table at any location may name the dropped table's files, so pin it first. A damaged one never becomes
/// fully pinned, and is walked once per version. Purges share the result, because it lists all pending tables.
Task<> pin_registered_tables(PinContext& context, const Table& dropped) {
  const RegistrationCheck& last = context.registration_check;
  if (last.bucket == dropped.bucket && last.began_after >= dropped.version &&
      std::chrono::steady_clock::now() - last.ended < kCheckReuseMax) {
    co_return Unit{};
  }
  RegistrationCheck check{.bucket = dropped.bucket, .began_after = dropped.version};
  if (last.bucket == dropped.bucket) check.began_after = std::max(check.began_after, last.began_after);
  metadata::ListPendingTables query{.scope = dropped.bucket};
  for (bool more = true; more;) {
    CO_TRY_LET(const auto page, co_await context.metadata().read(query));
    more = page.truncated;
    for (const Table& other : page.rows) {
      query.after_bucket = other.bucket;
      query.after_id = other.id;
      if (!awaits_pinning(other)) continue;
      const auto walked = last.damaged.find(other.id);
      // The files may have been restored since a walk that preceded the drop.
      if (walked == last.damaged.end() || walked->second != other.version || last.began_after < dropped.version) {
        const Result<> pinned = co_await release_table(context, other.bucket, other.id);
        if (pinned) continue;
        if (!is_damage(pinned.error())) {
          const std::string& why = pinned.error().detail;
          co_return error(pinned.error().code, fmt::format("cannot pin table {} first: {}", other.name.name, why));
        }
      }
      check.damaged[other.id] = other.version;
    }
  }
  check.ended = std::chrono::steady_clock::now();
  context.registration_check = std::move(check);
  co_return Unit{};
}

/// Returns the files that cannot move. Those are deleted, so that a purge always ends.
Task<Deletes> move_purged(PinContext& context, const Table& dropped, Deletes files) {
  const metadata::GetEntry query{metadata::group_scope(metadata::group_of(dropped.bucket)),
                                 std::string(cleanup::kUndropKind), metadata::table_key(dropped.bucket, dropped.id)};
  CO_TRY_LET(const auto record, co_await context.metadata().read(query));
  if (!record) co_return files;
  Deletes unmoved;
  for (std::size_t first = 0; first < files.size(); first += cleanup::kConcurrentRenames) {
    std::vector<Task<>> moves;
    for (std::size_t i = first; i < std::min(files.size(), first + cleanup::kConcurrentRenames); ++i) {
      const auto target = cleanup::trash_key(lower_case(dropped.pointer.uuid), record->modified_ms, files[i].key);
      moves.push_back(cleanup::rename_into_trash(context.store, dropped.bucket, files[i], target));
    }
    const auto results = co_await gather(context.runtime, std::move(moves));
    for (std::size_t i = 0; i < results.size(); ++i) {
      if (results[i]) continue;
      if (std::ranges::count(kLastingErrors, results[i].error().code) == 0) co_return results[i].error();
      if (results[i].code() != Errc::no_such_key) unmoved.push_back(std::move(files[first + i]));
    }
  }
  co_return unmoved;
}

Task<> purge_reported(PinContext& context, const Table& dropped, std::vector<metadata::PinnedFile> files) {
  std::vector<std::string> keys;
  for (metadata::PinnedFile& file : files) keys.push_back(std::move(file.key));
  return purge_files(context, dropped, std::move(keys));
}

}  // namespace

Task<> purge_files(PinContext& context, const Table& dropped, std::vector<std::string> keys) {
  const auto& location = dropped.pointer.location;
  std::erase_if(keys, [&](const std::string& key) { return !location || !key.starts_with(*location); });
  if (keys.empty()) co_return Unit{};
  CO_TRY(co_await pin_registered_tables(context, dropped));

  // The delete itself spares files that a guarded table pins. This also spares those of tables without a guard.
  const metadata::GetPins query{dropped.bucket, keys};
  CO_TRY_LET(const std::vector<bool> shared, co_await find_pinned(context.metadata(), query, dropped.id));
  CO_TRY_LET(const metadata::Cause cause, co_await read_purge_cause(context.metadata(), dropped));
  Deletes deletes;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (shared[i]) continue;
    const auto found = co_await context.store.find(dropped.bucket, keys[i]);
    if (!found && found.code() != Errc::no_such_key) co_return found.error();
    if (!found || found->object.modified_ms > dropped.modified_ms) continue;
    deletes.push_back({.key = std::move(keys[i]), .conditions = {.if_match = found->object.etag}, .cause = cause});
  }
  CO_TRY(FIRN_INVARIANT(dropped.state == metadata::TableState::dropped && dropped.purge));
  for (const auto& file : deletes) CO_TRY(FIRN_INVARIANT(location && file.key.starts_with(*location)));
  CO_TRY_LET(deletes, co_await move_purged(context, dropped, std::move(deletes)));
  if (!deletes.empty()) CO_TRY(co_await context.metadata().delete_objects(dropped.bucket, std::move(deletes)));
  co_return Unit{};
}

Task<> purge_unpinned_files(PinContext& context, const Table& dropped) {
  const auto files = co_await WarehouseFiles::of_table(context, dropped);
  if (!files) co_return is_damage(files.error()) ? Result<>() : files.error();
  // The file is gone if an earlier attempt got further than this, or if an engine deleted it after the drop.
  const auto roots = co_await files->read_roots(dropped.pointer.metadata_location);
  if (!roots) co_return is_damage(roots.error()) ? Result<>() : roots.error();

  FileWalk walk(*files, std::bind_front(purge_reported, std::ref(context), std::cref(dropped)),
                {.tolerate_damage = true});
  if (!dropped.fully_pinned) CO_TRY(co_await walk.visit_all(*roots));
  std::vector<std::string> keys;
  for (const std::string& path : roots->previous_metadata) {
    const auto key = files->key_of(path);
    // The log of a registered table can name any file.
    if (key && key->find(".metadata.json") != std::string_view::npos) keys.emplace_back(*key);
    if (keys.size() < metadata::kPinFilesMax) continue;
    CO_TRY(co_await purge_files(context, dropped, keys));
    keys.clear();
  }
  co_return co_await purge_files(context, dropped, std::move(keys));
}

}  // namespace firn::iceberg
