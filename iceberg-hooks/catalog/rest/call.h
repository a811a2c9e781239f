#pragma once

#include <string>
#include <string_view>

#include "firn/gateway/service.h"
#include "firn/gateway/table_files.h"
#include "firn/iceberg/catalog.h"
#include "firn/iceberg/json_shape.h"

namespace firn::iceberg {

class ScanPlans;

using Response = gateway::ServiceResponse;

/// One routed request, as its handler sees it.
struct Call {
  Runtime& runtime;
  objects::Store& store;
  metadata::Client& client;
  Catalog& catalog;
  ScanPlans& plans;
  std::string_view region;
  const gateway::ServiceRequest& request;
  std::string_view action;
  std::string_view s3_url;  ///< The public URL of S3, if the settings have one.

  Caller caller;
  metadata::TableKind kind = metadata::TableKind::table;
  metadata::TableName name;  ///< As far as the path has it.
  json::object body;

  /// Checks the caller's right to a table, a namespace, or with an empty name the warehouse.
  Task<> authorize(std::string_view table_action, const metadata::TableName& table) const;
  /// The same, with a denial as false.
  Task<bool> is_allowed(std::string_view table_action, const metadata::TableName& table) const;
  Task<> authorize_key(KeyUse use) const;
  /// The S3 endpoint as the client reached it, the region and the addressing style, as properties of FileIO.
  json::object s3_properties() const;
  std::string table_arn(const metadata::TableName& table) const;
};

Response json_response(const json::object& body);
inline Response no_content() { return {.status = 204}; }

/// Splits a namespace from a path or a query at the unit separator, and checks it.
Result<metadata::NamespaceName> split_namespace(std::string_view joined);
/// The checked member "namespace" of `holder`.
Result<metadata::NamespaceName> namespace_in(const json::object& holder);
/// The checked TableIdentifier that is the member `name` of `holder`.
Result<metadata::TableName> identifier_in(const json::object& holder, std::string_view name);

/// Percent-encodes all but letters, digits, '-' and '_'.
std::string encode_name(std::string_view name);
using gateway::resource_name;

}  // namespace firn::iceberg
