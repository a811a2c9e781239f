#pragma once

#include <map>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/caller.h"

/// The namespaces of a warehouse. Any io thread. Changes are durable when the task returns.
namespace firn::iceberg {

using Properties = std::map<std::string, std::string>;

struct PropertyChanges {
  Properties updates;
  std::vector<std::string> removals;
};

/// Also creates missing ancestors. Errc::already_exists.
Task<> create_namespace(metadata::Client& client, const Caller& caller, const metadata::NamespaceName& levels,
                        const Properties& properties);

Task<Properties> load_namespace(metadata::Client& client, const Caller& caller, const metadata::NamespaceName& levels);

/// Returns one character for each removal: '1' if the property existed, else '0'. This is also the idempotency detail.
/// Errc::unprocessable if a name is both updated and removed.
Task<std::string> update_namespace(metadata::Client& client, const Caller& caller,
                                   const metadata::NamespaceName& levels, const PropertyChanges& changes);

/// Errc::namespace_not_empty.
Task<> drop_namespace(metadata::Client& client, const Caller& caller, const metadata::NamespaceName& levels);

struct NameQuery {
  metadata::NamespaceName parent;           ///< Empty: the top level, for namespaces only.
  std::optional<metadata::TableKind> kind;  ///< Unset: list namespaces.
  std::string start_after;
  std::uint32_t limit = metadata::kPageRowsMax;
};

/// One page of the names directly below a namespace, in byte order.
Task<metadata::Page<std::string>> list_names(metadata::Client& client, const Caller& caller, const NameQuery& query);

}  // namespace firn::iceberg
