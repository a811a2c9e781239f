#include <boost/algorithm/string/predicate.hpp>
#include <boost/json/serialize.hpp>

#include "firn/base/try.h"
#include "offload.h"
#include "rest/handlers.h"

namespace firn::iceberg::rest {
namespace {

/// Identifies the response body: the version, and the two request options that shape the body.
std::string entity_tag(const Call& call, metadata::TableId id, metadata::Revision version, bool refs_only) {
  return fmt::format("\"{}-{:x}{}{}\"", to_string(id), version, refs_only ? "-refs" : "",
                     signing_config(call).empty() ? "" : "-signed");
}

Task<Response> table_response(Call& call, const Loaded& loaded, bool refs_only = false) {
  const Document& document = *loaded.document;
  const auto render = [&]() -> Result<std::string> {
    std::string body = "{";
    if (!loaded.metadata_location.empty()) {
      body += fmt::format("\"metadata-location\":{},", json::serialize(json::string(loaded.metadata_location)));
    }
    body += fmt::format("\"config\":{},\"metadata\":", json::serialize(signing_config(call)));
    if (refs_only) return body + document.table->serialize_referenced() + '}';
    body.reserve(body.size() + document.text.size() + 1);
    body.append(document.text).push_back('}');
    return body;
  };
  Response response;
  response.headers.emplace_back("Content-Type", "application/json");
  if (document.table && loaded.version != metadata::kAbsent) {
    response.headers.emplace_back("ETag", entity_tag(call, loaded.id, loaded.version, refs_only));
  }
  // A plain copy costs about a fiftieth of serializing.
  CO_TRY_LET(response.body,
             co_await offload<std::string>(call.runtime, document.text.size() / (refs_only ? 1 : 50), render));
  co_return response;
}

/// Completes `call.name` from the body of a creation or registration.
Result<> read_new_name(Call& call) {
  call.name.name = text(call.body, "name");
  TRY(check_name(call.name));
  return call.authorize(call.action, call.name);
}

Result<TableCommit> commit_in(const Call& call, const json::object& request, metadata::TableName name) {
  // A table commit without requirements would overwrite concurrent ones, so they must be stated, even if empty.
  TRY(check_shape(request, "commit",
                  {{"requirements", Shape::object_list, call.kind == metadata::TableKind::table},
                   {"updates", Shape::object_list}}));
  TableCommit commit{call.kind, std::move(name), &items(request, "requirements"), &items(request, "updates"),
                     call.request.body.size()};
  TRY(call.authorize(commit.creates() ? "s3tables:CreateTable" : call.action, commit.name));
  return commit;
}

}  // namespace

Task<Response> create_table(Call& call) {
  CO_TRY(read_new_name(call));
  const TableCreation creation{call.kind, call.name, &call.body, call.request.body.size(),
                               call.kind == metadata::TableKind::table && flag(call.body, "stage-create")};
  CO_TRY_LET(const Loaded created, co_await call.catalog.create(call.caller, creation));
  co_return co_await table_response(call, created);
}

Task<Response> register_table(Call& call) {
  CO_TRY(read_new_name(call));
  const TableRegistration registration{call.kind, call.name, std::string(text(call.body, "metadata-location")),
                                       flag(call.body, "overwrite")};
  if (registration.overwrite) CO_TRY(call.authorize("s3tables:UpdateTableMetadataLocation", call.name));
  CO_TRY_LET(const Loaded registered, co_await call.catalog.register_table(call.caller, registration));
  co_return co_await table_response(call, registered);
}

Task<Response> load_table(Call& call) {
  const std::string* snapshots = call.request.parameter("snapshots");
  const bool refs_only = snapshots && boost::algorithm::iequals(*snapshots, "refs");
  if (snapshots && !refs_only && !boost::algorithm::iequals(*snapshots, "all")) {
    co_return invalid("The parameter snapshots must be all or refs");
  }
  if (const std::string* known = call.request.header("if-none-match")) {
    CO_TRY_LET(const metadata::Table row, co_await call.catalog.find(call.caller, call.kind, call.name));
    const std::string tag = entity_tag(call, row.id, row.version, refs_only);
    if (*known == "*" || known->find(tag) != std::string::npos) {
      Response unchanged{.status = 304};
      unchanged.headers.emplace_back("ETag", tag);
      co_return unchanged;
    }
  }
  CO_TRY_LET(const Loaded loaded, co_await call.catalog.load(call.caller, call.kind, call.name));
  co_return co_await table_response(call, loaded, refs_only && loaded.document->table);
}

Task<Response> table_exists(Call& call) {
  CO_TRY(co_await call.catalog.find(call.caller, call.kind, call.name));
  co_return no_content();
}

Task<Response> commit_table(Call& call) {
  std::vector<TableCommit> commits(1);
  CO_TRY_LET(commits.front(), commit_in(call, call.body, call.name));
  CO_TRY_LET(const std::vector<Loaded> committed, co_await call.catalog.commit(call.caller, commits));
  co_return co_await table_response(call, committed.front());
}

/// Returns the table's current state, as the specification allows. The table may have been renamed since.
Task<Response> replay_table(Call& call, std::string_view detail) {
  metadata::TableId id;
  if (!parse(detail, id)) co_return error(Errc::corrupt, "an idempotency record has no table id");
  if (call.name.name.empty()) call.name.name = text(call.body, "name");
  CO_TRY_LET(const Loaded loaded, co_await call.catalog.load(call.caller, id));
  co_return co_await table_response(call, loaded);
}

Task<Response> commit_transaction(Call& call) {
  std::vector<TableCommit> commits;
  for (const json::value& change : items(call.body, "table-changes")) {
    CO_TRY_LET(metadata::TableName name, identifier_in(change.as_object(), "identifier"));
    CO_TRY_LET(TableCommit commit, commit_in(call, change.as_object(), std::move(name)));
    commits.push_back(std::move(commit));
    if (commits.size() > metadata::kTableChangesMax) break;  // The catalog rejects it.
  }
  if (!commits.empty()) CO_TRY(co_await call.catalog.commit(call.caller, commits));
  co_return no_content();
}

Task<Response> rename_table(Call& call) {
  CO_TRY_LET(const metadata::TableName source, identifier_in(call.body, "source"));
  CO_TRY_LET(const metadata::TableName target, identifier_in(call.body, "destination"));
  CO_TRY(call.authorize(call.action, source));
  CO_TRY(call.authorize("s3tables:CreateTable", target));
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

/// Accepts a scan or commit report and discards it.
Task<Response> report_metrics(Call& call) { return table_exists(call); }

}  // namespace firn::iceberg::rest
