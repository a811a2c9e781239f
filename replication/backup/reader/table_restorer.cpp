#include "reader/table_restorer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/namespaces.h"
#include "firn/iceberg/own_objects.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/shared_location.h"
#include "firn/iceberg/table_commands.h"
#include "firn/objects/text_body.h"

namespace firn::bucket_backup {
namespace {

/// These concern one table. Any other error ends the run.
constexpr std::array kRejections{Errc::invalid_argument,  Errc::invalid_request, Errc::already_exists,
                                 Errc::location_conflict, Errc::unprocessable,   Errc::missing_table_file,
                                 Errc::no_such_namespace, Errc::no_such_key};

struct CopiedMetadata {
  std::string location, text;
};

/// The copy writes into a folder beside the original's, and has no earlier metadata files that it could delete.
Result<CopiedMetadata> copy_metadata(std::string_view file) {
  TRY_LET(const iceberg::TableMetadata original, iceberg::TableMetadata::parse(file));
  const std::string uuid = iceberg::new_uuid(), location = fmt::format("{}-restored-{}", original.location(), uuid);
  boost::json::object document = original.complete_json(), properties = iceberg::child(document, "properties");
  for (const std::string_view name :
       std::to_array<std::string_view>({"write.data.path", "write.metadata.path", "write.object-storage.path",
                                        "write.folder-storage.path", iceberg::kSharedLocationProperty})) {
    properties.erase(name);
  }
  properties["gc.enabled"] = "false";
  document["properties"] = std::move(properties);
  document["table-uuid"] = uuid;
  document["location"] = location;
  document["metadata-log"].emplace_array();
  TRY_LET(std::string text, iceberg::write_metadata_file(document));
  return CopiedMetadata{fmt::format("{}/metadata/00000-{}.metadata.json", location, uuid), std::move(text)};
}

}  // namespace

Task<> TableRestorer::restore_namespace(const metadata::NamespaceName& levels, const metadata::NameValues& properties) {
  CO_TRY(iceberg::check_name(levels));
  const iceberg::Properties sorted(properties.begin(), properties.end());
  const Result<> created =
      co_await iceberg::create_namespace(context_.session.store.metadata(), caller_, levels, sorted);
  co_return created.code() == Errc::already_exists ? Result<>() : created;
}

Task<> TableRestorer::restore_namespaces_of(const metadata::TableName& name) {
  const auto& all = context_.point.namespaces;
  for (metadata::NamespaceName levels; levels.size() < name.levels.size();) {
    levels.push_back(name.levels[levels.size()]);
    const auto known = std::ranges::find(all, levels, &PointNamespace::levels);
    const metadata::NameValues properties = known == all.end() ? metadata::NameValues() : known->properties;
    CO_TRY(co_await restore_namespace(levels, properties));
  }
  co_return Unit{};
}

Task<std::optional<metadata::Table>> TableRestorer::find(const metadata::TableName& name) {
  CO_TRY(iceberg::check_name(name));
  const metadata::GetTable query{.bucket = caller_.warehouse.id, .name = name};
  auto row = co_await context_.session.store.metadata().read(query);
  if (row.code() == Errc::no_such_table) co_return std::optional<metadata::Table>();
  CO_TRY(row);
  co_return std::optional(*std::move(row));
}

Task<> TableRestorer::report_rejection(const PointTable& table, Task<> work) {
  CO_TRY(context_.session.running());
  const Result<> done = co_await std::move(work);
  if (done || std::ranges::count(kRejections, done.error().code) == 0) co_return done;
  const char* const remedy =
      done.code() == Errc::location_conflict
          ? ". Repeat the command when the purge has ended. If the table was renamed, rename it back or use --as"
          : "";
  context_.fail("", fmt::format("the table {} is not registered: {}{}", name_of(table),
                                importing::describe(done.error()), remedy));
  co_return Unit{};
}

Task<> TableRestorer::restore(const PointTable& table) { return report_rejection(table, register_table(table)); }

Task<> TableRestorer::restore_as(const PointTable& table, const metadata::TableName& name) {
  return report_rejection(table, register_copy(table, name));
}

Task<> TableRestorer::register_table(const PointTable& table) {
  CO_TRY_LET(const std::optional<metadata::Table> existing, co_await find(table.name));
  const bool is_same = existing && (existing->pointer.metadata_location == table.metadata_location ||
                                    (is_new_bucket_ && !context_.request.overwrites));
  if (existing && !is_same && !context_.request.overwrites) {
    context_.session.report.differ(context_.report,
                                   {.reason = fmt::format("the table {} exists in another state", name_of(table))});
    co_return Unit{};
  }
  if (existing && iceberg::TableCommands::has_row_retention(existing->policy)) {
    context_.note(fmt::format(
        "The table {} has row retention, which removes restored rows again. See `firn table policy --retain-rows off`.",
        name_of(table)));
  }
  metadata::ConfigureTable settings{.bucket = caller_.warehouse.id,
                                    .id = existing ? existing->id : metadata::TableId()};
  CO_TRY_LET(settings.policy, iceberg::TableCommands::restorable_policy(table.policy));
  if (table.guard_off) settings.guard_off = true;
  if (!is_same) {
    const iceberg::TableRegistration registration{table.kind, table.name, table.metadata_location, existing.has_value(),
                                                  true};
    CO_TRY_LET(const iceberg::Loaded loaded, co_await catalog_.register_table(caller_, registration));
    settings.id = loaded.id;
  }
  const bool has_settings = !table.policy.empty() || table.guard_off;
  if (has_settings && (!existing || (is_new_bucket_ && existing->policy.empty()))) {
    CO_TRY(co_await context_.session.store.metadata().execute(std::move(settings)));
  }
  context_.session.report.set("tables", ++restored_);
  co_return Unit{};
}

Task<> TableRestorer::register_copy(const PointTable& table, const metadata::TableName& name) {
  objects::Store& store = context_.session.store;
  const metadata::Bucket& bucket = caller_.warehouse;
  const std::string key(iceberg::key_in(bucket.name, table.metadata_location).value_or(""));
  CO_TRY_LET(const std::string file, co_await iceberg::read_object(store, bucket.id, key, iceberg::kMetadataBytesMax));
  std::function<Result<CopiedMetadata>()> convert = [&file] { return copy_metadata(file); };
  CO_TRY_LET(const CopiedMetadata copy, co_await run_blocking(context_.session.runtime, std::move(convert)));
  const auto copy_key = iceberg::key_in(bucket.name, copy.location);
  if (!copy_key) co_return iceberg::invalid("Its location is the whole bucket, so there is no room for a copy.");
  objects::PutRequest put{.bucket = bucket.id, .key = std::string(*copy_key), .cause = iceberg::maintenance_cause()};
  std::vector<std::string> keys(1, put.key);
  const std::vector<std::string> sources(1, key);
  CO_TRY_LET(put.attributes.encryption, co_await iceberg::inherited_encryption(store, bucket.id, sources));
  objects::TextBody body(copy.text);
  CO_TRY(co_await store.put(std::move(put), body));
  const iceberg::TableRegistration registration{
      .name = name, .metadata_location = copy.location, .by_administrator = true};
  const Result<iceberg::Loaded> loaded = co_await catalog_.register_table(caller_, registration);
  if (!loaded && std::ranges::count(kRejections, loaded.error().code) != 0) {
    CO_TRY(co_await iceberg::delete_own_objects(store, bucket.id, std::move(keys)));
  }
  CO_TRY(loaded);
  context_.note("Vended credentials do not reach the copy's files, which are the original's. Read it with S3 keys.");
  context_.session.report.set("tables", ++restored_);
  co_return Unit{};
}

}  // namespace firn::bucket_backup
