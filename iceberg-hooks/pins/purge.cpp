#include "purge.h"

#include "file_walk.h"

namespace firn::iceberg {
namespace {

using metadata::Table;

/// A table that was just registered in the same place may need files that it has not pinned yet.
Task<> check_no_registration(PinContext& context, const Table& dropped) {
  const std::string& location = *dropped.pointer.location;
  metadata::ListPendingTables query{.scope = dropped.bucket};
  while (true) {
    CO_TRY_LET(const auto page, co_await context.metadata().read(query));
    for (const Table& other : page.rows) {
      if (other.state != metadata::TableState::live || other.fully_pinned || !other.pointer.location) continue;
      if (location.starts_with(*other.pointer.location) || other.pointer.location->starts_with(location)) {
        co_return error(Errc::slow_down, "the purge waits until a table registered at its location is pinned");
      }
    }
    if (!page.truncated) co_return Unit{};
    query.after_bucket = page.rows.back().bucket;
    query.after_id = page.rows.back().id;
  }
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
  CO_TRY(co_await check_no_registration(context, dropped));

  // The delete itself spares files that a guarded table pins. This also spares those of tables without a guard.
  const metadata::GetPins query{dropped.bucket, keys};
  CO_TRY_LET(const auto pins, co_await context.metadata().read(query));
  std::vector<metadata::DeleteObject> deletes;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (std::ranges::any_of(pins[i], [&](const metadata::TableId& id) { return id != dropped.id; })) continue;
    const auto found = co_await context.store.find(dropped.bucket, keys[i]);
    if (!found && found.code() != Errc::no_such_key) co_return found.error();
    if (!found || found->object.modified_ms > dropped.modified_ms) continue;
    deletes.push_back({std::move(keys[i]), {.if_match = found->object.etag}});
  }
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
  for (const std::string& path : roots->previous_metadata) {
    // The log of a registered table can name any file.
    if (path.find(".metadata.json") != std::string::npos) CO_TRY(co_await walk.visit_path(path));
  }
  co_return Unit{};
}

}  // namespace firn::iceberg
