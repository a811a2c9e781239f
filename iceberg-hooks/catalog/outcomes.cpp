#include "outcomes.h"

#include <fmt/format.h>

namespace firn::iceberg {

using metadata::TableKind;

std::string_view kind_name(TableKind kind) { return kind == TableKind::table ? "Table" : "View"; }

Error missing(const metadata::NamespaceName& levels) {
  return client_error(Errc::no_such_namespace, fmt::format("Namespace does not exist: {}", display_name(levels)));
}

Error missing(TableKind kind, const metadata::TableName& name) {
  return client_error(kind == TableKind::table ? Errc::no_such_table : Errc::no_such_view,
                      fmt::format("{} does not exist: {}", kind_name(kind), display_name(name)));
}

Error name_taken(TableKind wanted, TableKind found, const metadata::TableName& name) {
  return client_error(Errc::already_exists, fmt::format("{} {}already exists: {}", kind_name(found),
                                                        wanted == found ? "" : "with same name ", display_name(name)));
}

Error naming(Error failure, const metadata::TableName& name) {
  if (failure.code == Errc::no_such_namespace) return missing(name.levels);
  if (failure.code == Errc::no_such_table) return missing(TableKind::table, name);
  if (failure.code == Errc::no_such_view) return missing(TableKind::view, name);
  return failure;
}

metadata::Idempotency remembered(const Caller& caller, std::string_view detail) {
  metadata::Idempotency record = caller.idempotency;
  if (!record.key.empty()) record.outcome += detail;
  return record;
}

Result<metadata::Revision> applied(Result<metadata::CatalogChange> change) {
  if (!change) return std::move(change).error();
  if (change->replayed) return client_error(Errc::already_exists, "The idempotency key is already used");
  return change->revision;
}

}  // namespace firn::iceberg
