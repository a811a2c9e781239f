#include <boost/algorithm/string/predicate.hpp>
#include <boost/json/serialize.hpp>

#include "firn/base/try.h"
#include "firn/iceberg/hold_record.h"
#include "firn/policy/scoped_actions.h"
#include "offload.h"
#include "rest/gap_markers.h"
#include "rest/handlers.h"

namespace firn::iceberg::rest {
namespace {

bool wants_gap_markers(const Call& call) {
  const std::string* agent = call.request.header("user-agent");
  return agent != nullptr && needs_gap_markers(*agent);
}

/// Identifies the response body: the version, and the properties of the request that shape the body.
std::string entity_tag(const Call& call, metadata::TableId id, metadata::Revision version, bool refs_only) {
  return fmt::format("\"{}-{:x}{}{}{}\"", to_string(id), version, refs_only ? "-refs" : "",
                     delegation_of(call) == Delegation::signing ? "-signed" : "",
                     wants_gap_markers(call) ? "-gaps" : "");
}

Task<Response> table_response(Call& call, const Loaded& loaded, Delegation delegation, bool refs_only = false) {
  CO_TRY_LET(const json::object access, co_await storage_access(call, loaded, delegation));
  const Document& document = *loaded.document;
  const bool marks_gaps = document.table && !refs_only && wants_gap_markers(call);
  const auto render = [&]() -> Result<std::string> {
    std::string body = json::serialize(access);
    body.back() = ',';
    if (!loaded.metadata_location.empty()) {
      body += fmt::format("\"metadata-location\":{},", json::serialize(json::string(loaded.metadata_location)));
    }
    body += "\"metadata\":";
    if (refs_only) {
      TRY_LET(const std::string referenced, document.table->serialize_referenced());
      return std::move(body) + referenced + '}';
    }
    const std::set<UnixMs> gaps = marks_gaps ? find_gaps(*document.table) : std::set<UnixMs>();
    if (!gaps.empty()) return body + serialize_with_gap_markers(*document.table, gaps) + '}';
    body.reserve(body.size() + document.text.size() + 1);
    body.append(document.text).push_back('}');
    return body;
  };
  Response response;
  response.headers.emplace_back("Content-Type", "application/json");
  if (delegation == Delegation::credentials) {
    response.headers.emplace_back("Cache-Control", "no-store");
  } else if (document.table && loaded.version != metadata::kAbsent) {
    response.headers.emplace_back("ETag", entity_tag(call, loaded.id, loaded.version, refs_only));
  }
  // A plain copy costs about a fiftieth of serializing.
  CO_TRY_LET(response.body, co_await offload<std::string>(
                                call.runtime, document.text.size() / (refs_only || marks_gaps ? 1 : 50), render));
  co_return response;
}

Result<TableCommit> commit_in(const Call& call, const json::object& request, metadata::TableName name) {
  // A table commit without requirements would overwrite concurrent ones, so they must be stated, even if empty.
  TRY(check_shape(request, "commit",
                  {{"requirements", Shape::object_list, call.kind == metadata::TableKind::table},
                   {"updates", Shape::object_list}}));
  return TableCommit{call.kind, std::move(name), &items(request, "requirements"), &items(request, "updates"),
                     call.request.body.size()};
}

Result<std::vector<TableCommit>> transaction_in(const Call& call) {
  std::vector<TableCommit> commits;
  for (const json::value& change : items(call.body, "table-changes")) {
    TRY_LET(metadata::TableName name, identifier_in(change.as_object(), "identifier"));
    TRY_LET(TableCommit commit, commit_in(call, change.as_object(), std::move(name)));
    commits.push_back(std::move(commit));
    if (commits.size() > metadata::kTableChangesMax) break;  // The catalog rejects it.
  }
  return commits;
}

}  // namespace

Task<> admit_table(Call& call) {
  call.name.name = text(call.body, "name");
  CO_TRY(check_name(call.name));
  co_return co_await call.authorize(call.action, call.name);
}

Task<Response> create_table(Call& call) {
  const TableCreation creation{call.kind, call.name, &call.body, call.request.body.size(),
                               call.kind == metadata::TableKind::table && flag(call.body, "stage-create")};
  CO_TRY_LET(const Loaded created, co_await call.catalog.create(call.caller, creation));
  co_return co_await table_response(call, created, delegation_of(call));
}

Task<Response> register_table(Call& call) {
  TableRegistration registration{call.kind, call.name, std::string(text(call.body, "metadata-location")),
                                 flag(call.body, "overwrite")};
  if (registration.overwrite) CO_TRY(co_await call.authorize("s3tables:UpdateTableMetadataLocation", call.name));
  // By the bucket's ARN, because the right to one table's guard is not enough to skip the check of its files.
  const std::string bucket = "arn:aws:s3:::" + call.caller.warehouse.name;
  const gateway::Resource whole{.arn = bucket};
  const Result<> administers = co_await call.request.access->check("firn:SetTableGuard", whole);
  if (administers.code() != Errc::access_denied) CO_TRY(administers);
  registration.by_administrator = administers.has_value();
  CO_TRY_LET(const Loaded registered, co_await call.catalog.register_table(call.caller, registration));
  co_return co_await table_response(call, registered, delegation_of(call));
}

Task<Response> load_table(Call& call) {
  const std::string* snapshots = call.request.parameter("snapshots");
  const bool refs_only = snapshots && boost::algorithm::iequals(*snapshots, "refs");
  if (snapshots && !refs_only && !boost::algorithm::iequals(*snapshots, "all")) {
    co_return invalid("The parameter snapshots must be all or refs");
  }
  const Delegation delegation = delegation_of(call);
  CO_TRY_LET(const Loaded loaded, co_await call.catalog.load(call.caller, call.kind, call.name));
  co_await call.catalog.observe(call.caller, loaded, Sighting());
  // A response of 304 would leave the client with credentials that expire.
  if (const std::string* known = call.request.header("if-none-match"); known && delegation != Delegation::credentials) {
    const std::string tag = entity_tag(call, loaded.id, loaded.version, refs_only);
    if (*known == "*" || known->find(tag) != std::string::npos) {
      Response unchanged{.status = 304};
      unchanged.headers.emplace_back("ETag", tag);
      co_return unchanged;
    }
  }
  co_return co_await table_response(call, loaded, delegation, refs_only && loaded.document->table);
}

Task<Response> table_exists(Call& call) {
  CO_TRY(co_await call.catalog.find(call.caller, call.kind, call.name));
  co_return no_content();
}

Task<Response> commit_table(Call& call) {
  std::vector<TableCommit> commits(1);
  CO_TRY_LET(commits.front(), commit_in(call, call.body, call.name));
  if (commits.front().creates()) CO_TRY(co_await call.authorize("s3tables:CreateTable", call.name));
  CO_TRY_LET(const std::vector<Loaded> committed, co_await call.catalog.commit(call.caller, commits));
  co_return co_await table_response(call, committed.front(), Delegation::none);
}

/// Returns the table's current state, as the specification allows. The table may have been renamed since.
Task<Response> replay_table(Call& call, std::string_view detail) {
  metadata::TableId id;
  if (!parse(detail, id)) co_return error(Errc::corrupt, "an idempotency record has no table id");
  CO_TRY_LET(const Loaded loaded, co_await call.catalog.load(call.caller, id));
  const metadata::GetTableById query{call.caller.warehouse.id, id};
  CO_TRY_LET(const metadata::Table row, co_await call.client.read(query));
  if (row.name != call.name) CO_TRY(co_await call.authorize("s3tables:GetTableMetadataLocation", row.name));
  call.name = row.name;
  const bool created = call.action == "s3tables:CreateTable";
  co_return co_await table_response(call, loaded, created ? delegation_of(call) : Delegation::none);
}

Task<> admit_transaction(Call& call) {
  CO_TRY_LET(const std::vector<TableCommit> commits, transaction_in(call));
  if (commits.empty()) co_return co_await call.authorize("s3tables:GetTableBucket", call.name);
  for (const TableCommit& commit : commits) {
    CO_TRY(co_await call.authorize(call.action, commit.name));
    if (commit.creates()) CO_TRY(co_await call.authorize("s3tables:CreateTable", commit.name));
  }
  co_return Unit{};
}

Task<Response> commit_transaction(Call& call) {
  CO_TRY_LET(const std::vector<TableCommit> commits, transaction_in(call));
  if (!commits.empty()) CO_TRY(co_await call.catalog.commit(call.caller, commits));
  co_return no_content();
}

Task<> admit_rename(Call& call) {
  CO_TRY_LET(const metadata::TableName source, identifier_in(call.body, "source"));
  CO_TRY_LET(const metadata::TableName target, identifier_in(call.body, "destination"));
  CO_TRY(co_await call.authorize(call.action, source));
  CO_TRY(co_await call.authorize("s3tables:CreateTable", target));
  const std::string former = resource_name(source), name = resource_name(target);
  const gateway::Resource moved{.bucket = call.caller.warehouse.name, .name = name, .renamed_from = former};
  CO_TRY(gateway::check_gains_nothing(*call.request.access, moved));
  // Only these checks ask the external authoriser.
  for (const std::string_view action : policy::kTableRights) {
    CO_TRY_LET(const bool held, co_await call.is_allowed(action, source));
    if (held) continue;
    CO_TRY_LET(const bool gained, co_await call.is_allowed(action, target));
    if (gained) co_return client_error(Errc::access_denied, fmt::format("The rename would give you {}", action));
  }
  co_return Unit{};
}

Task<Response> rename_table(Call& call) {
  CO_TRY_LET(const metadata::TableName source, identifier_in(call.body, "source"));
  CO_TRY_LET(const metadata::TableName target, identifier_in(call.body, "destination"));
  CO_TRY(co_await call.catalog.rename(call.caller, call.kind, source, target));
  co_return no_content();
}

Task<Response> drop_table(Call& call) {
  const std::string* stated = call.request.parameter("purgeRequested");
  const bool purge = stated && boost::algorithm::iequals(*stated, "true");  // PyIceberg sends "True".
  if (stated && !purge && !boost::algorithm::iequals(*stated, "false")) {
    co_return invalid("The parameter purgeRequested must be true or false");
  }
  const bool purges_table = purge && call.kind == metadata::TableKind::table;
  CO_TRY(co_await call.catalog.drop(call.caller, call.kind, call.name, purges_table));
  co_return no_content();
}

}  // namespace firn::iceberg::rest
