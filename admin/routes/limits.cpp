#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/gateway/bucket_limits.h"
#include "firn/objects/store.h"
#include "identity_request.h"

// Limits on load. The second segment of the path selects buckets, users or groups.

namespace firn::server {
namespace {

using identity::LoadLimit;

/// Release 0.4.0 would ignore a limit, and drop it when it changes the user.
constexpr std::uint32_t kLevelOfLoadLimits = 5;
constexpr std::uint64_t kLimitedRequestsMax = 1'000'000;
/// Below this, a request's first piece of bytes would be too small for a document of the catalog.
constexpr std::uint64_t kLimitedBytesMin = 16 << 10;

boost::json::object limit_json(std::string_view kind, std::string_view name, const LoadLimit& limit) {
  return {{"kind", kind},
          {"name", name},
          {"requests_per_second", limit.requests_per_second},
          {"bytes_per_second", limit.bytes_per_second}};
}

boost::json::object limit_json(const identity::Entity& entity) {
  const bool is_user = entity.kind == identity::EntityKind::user;
  boost::json::object row = limit_json(is_user ? "user" : "group", entity.name, entity.load_limit);
  row["account"] = entity.account;
  return row;
}

/// A rate that the request does not give stays as it is.
Result<LoadLimit> changed_limit(const RouteRequest& request, LoadLimit limit) {
  if (request.http.method == "DELETE") return LoadLimit{};
  const std::string requests = request.http.parameter("requests"), bytes = request.http.parameter("bytes");
  if (requests.empty() && bytes.empty()) return client_error(Errc::invalid_argument, "Give requests, bytes or both.");
  if (!requests.empty()) {
    TRY_LET(limit.requests_per_second, parse_number(requests, "requests"));
  }
  if (!bytes.empty()) {
    TRY_LET(limit.bytes_per_second, parse_number(bytes, "bytes"));
  }
  if (limit.requests_per_second > kLimitedRequestsMax) {
    return client_error(Errc::invalid_argument, "A limit must be at most 1,000,000 requests a second.");
  }
  if (limit.bytes_per_second != 0 && limit.bytes_per_second < kLimitedBytesMin) {
    return client_error(Errc::invalid_argument, "A limit must be at least 16 KiB a second.");
  }
  return limit;
}

Task<> check_limit_level(const RouteRequest& request, metadata::Client& metadata) {
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await metadata.read(query));
  if (level >= kLevelOfLoadLimits || request.http.method == "DELETE") co_return Unit{};
  co_return client_error(Errc::feature_level_required, "Limits on load need feature level 5. Run `firn raise-level`.");
}

JsonResult store_entity_limit(const IdentityRequest& request, identity::Transaction& transaction) {
  const bool is_user = request.route.http.path.starts_with("limits/users/");
  const auto kind = is_user ? identity::EntityKind::user : identity::EntityKind::group;
  TRY_LET(identity::Entity entity, require_entity(transaction, kind, request.account, request.name()));
  TRY_LET(entity.load_limit, changed_limit(request.route, entity.load_limit));
  TRY_LET(entity, transaction.put(std::move(entity)));
  return limit_json(entity);
}

}  // namespace

Task<boost::json::object> list_limits(identity::Directory& directory, objects::Store& store) {
  boost::json::array rows;
  CO_TRY_LET(const auto buckets, co_await gateway::list_load_limits(store));
  for (const auto& [name, limit] : buckets) rows.push_back(limit_json("bucket", name, limit));
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  for (const identity::Account* account : snapshot->accounts()) {
    for (const auto kind : {identity::EntityKind::group, identity::EntityKind::user}) {
      for (const identity::Entity* entity : snapshot->entities(kind, account->id)) {
        if (entity->load_limit.is_set()) rows.push_back(limit_json(*entity));
      }
    }
  }
  co_return boost::json::object{{"limits", std::move(rows)}};
}

Task<boost::json::object> change_bucket_limit(const RouteRequest& request, objects::Store& store) {
  CO_TRY(co_await check_limit_level(request, store.metadata()));
  CO_TRY_LET(const metadata::Bucket bucket, co_await store.metadata().find_bucket(request.path.name));
  CO_TRY_LET(const LoadLimit stored, co_await gateway::read_load_limit(store, bucket.id));
  CO_TRY_LET(const LoadLimit limit, changed_limit(request, stored));
  if (limit.is_set() || stored.is_set()) CO_TRY(co_await gateway::write_load_limit(store, bucket.id, limit));
  co_return limit_json("bucket", bucket.name, limit);
}

Task<boost::json::object> change_entity_limit(const RouteRequest& request, identity::Directory& directory,
                                              metadata::Client& metadata) {
  CO_TRY(co_await check_limit_level(request, metadata));
  co_return co_await edit_identities(request, directory, store_entity_limit);
}

}  // namespace firn::server
