#pragma once

#include "rest/call.h"

/// Engines probe names that do not exist, and open every namespace that is listed. They continue after a 404, and
/// stop at a 403. A name that exists never gets a 404: a tool would take its table for dropped.
namespace firn::iceberg::rest {

/// The response to a GET or HEAD of `call.name` that was just denied. It is "not found" if the namespace is absent and
/// the caller may list the parent of its first missing level. Otherwise, and after an explicit Deny, it is `denial`.
boost::asio::awaitable<Error> absence_or_denial(const Call& call, Error denial);

/// Whether a denied listing of tables or views may be answered as empty: it is empty, and a grant shows the namespace
/// as a parent of its target.
Task<bool> is_empty_parent(const Call& call);

/// Whether a listing of the namespaces in `call.name` shows only those that `has_right_in` accepts. That holds if only
/// `firn grant` allows the listing. Any other policy that allows it shows all names.
bool lists_only_own_namespaces(const Call& call);

/// Whether the policies give the caller a right to the namespace, or to a table in it or below it.
bool has_right_in(const Call& call, const metadata::NamespaceName& levels);

}  // namespace firn::iceberg::rest
