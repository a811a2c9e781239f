#include "firn/minio_admin/iam_import.h"

#include <utility>

#include "identity_request.h"

namespace firn::server {

namespace json = boost::json;

Task<json::object> import_identities(const RouteRequest& request, identity::Directory& directory, Runtime& runtime,
                                     ldap::Server* ldap) {
  if (!request.http.parameter("account").empty()) co_return iceberg::invalid("An import goes to the default account.");
  const minio_admin::ImportRequest asked{.caller = request.http.identity,
                                         .zip = request.http.body,
                                         .root_user = request.http.parameter("root_user"),
                                         .dry_run = request.http.parameter("dry_run") == "true",
                                         .ldap = ldap};
  CO_TRY_LET(const auto report, co_await minio_admin::import_iam(directory, runtime, asked));
  json::array skipped;
  for (const auto& each : report.skipped) {
    skipped.push_back(json::object{{"kind", to_string(each.kind)}, {"name", each.name}, {"reason", each.reason}});
  }
  co_return json::object{{"dry_run", asked.dry_run},
                         {"policies", to_array(report.policies)},
                         {"users", to_array(report.users)},
                         {"groups", to_array(report.groups)},
                         {"service_accounts", to_array(report.service_accounts)},
                         {"warnings", to_array(report.warnings)},
                         {"skipped", std::move(skipped)}};
}

}  // namespace firn::server
