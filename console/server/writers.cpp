#include "writers.h"

#include <optional>
#include <utility>

#include "firn/identity/replication.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sites.h"

namespace firn::console {
namespace {

Task<std::string> creator_of_buckets(metadata::Client& client) {
  const metadata::GetEntry query{.scope = metadata::kClusterScope, .kind = std::string(metadata::kHomeKind)};
  CO_TRY_LET(const auto entry, co_await client.read(query));
  if (!entry) co_return std::string();
  CO_TRY_LET(metadata::SiteRef home, metadata::decode_value<metadata::SiteRef>(entry->value));
  co_return std::move(home.name);
}

Task<std::string> manager_of_identities(identity::Directory& directory, std::string home) {
  const identity::Replication replication(directory);
  CO_TRY_LET(const identity::Standing standing, co_await replication.standing());
  // The home moves before the directory learns of it.
  if (standing.source.history != Uuid{} && !home.empty()) co_return home;
  if (standing.source.manager == Uuid{}) co_return std::string();
  co_return standing.source.manager_name;
}

Task<std::string> writer_of_bucket(metadata::Client& client, std::string name) {
  if (name.empty()) co_return std::string();
  const auto bucket = co_await client.find_bucket(name);
  if (bucket.code() == Errc::no_such_bucket) co_return std::string();
  if (!bucket) co_return bucket.error();
  const metadata::GetBinding query{bucket->id};
  CO_TRY_LET(const std::optional<metadata::BoundBucket> bound, co_await client.read(query));
  if (!bound || bound->binding.role == metadata::Binding::Role::writer) co_return std::string();
  const metadata::Binding& binding = bound->binding;
  co_return binding.fence.value_or(binding.terms.back()).writer.name;
}

}  // namespace

Task<boost::json::object> find_writers(metadata::Client& metadata, identity::Directory& directory, std::string bucket) {
  CO_TRY_LET(const std::string home, co_await creator_of_buckets(metadata));
  CO_TRY_LET(const std::string manager, co_await manager_of_identities(directory, home));
  CO_TRY_LET(const std::string writer, co_await writer_of_bucket(metadata, std::move(bucket)));
  boost::json::object writers;
  writers["new_buckets"] = home;
  writers["identities"] = manager;
  writers["bucket"] = writer;
  co_return writers;
}

}  // namespace firn::console
