#pragma once

#include <string_view>

#include "rest/call.h"

/// The handlers of the route table. Those for tables also serve views, by `Call::kind`.
/// A `replay_` function repeats the response to a successful request from its idempotency detail.
namespace firn::iceberg::rest {

// namespace_handlers.cpp
Task<Response> list_namespaces(Call& call);
Task<Response> list_tables(Call& call);
Task<Response> create_namespace(Call& call);
Task<Response> replay_create_namespace(Call& call, std::string_view detail);
Task<Response> load_namespace(Call& call);
Task<Response> namespace_exists(Call& call);
Task<Response> update_properties(Call& call);
Task<Response> replay_update_properties(Call& call, std::string_view detail);
Task<Response> drop_namespace(Call& call);

// table_handlers.cpp
Task<Response> create_table(Call& call);
Task<Response> register_table(Call& call);
Task<Response> load_table(Call& call);
Task<Response> table_exists(Call& call);
Task<Response> commit_table(Call& call);
Task<Response> replay_table(Call& call, std::string_view detail);
Task<Response> commit_transaction(Call& call);
Task<Response> rename_table(Call& call);
Task<Response> drop_table(Call& call);
Task<Response> report_metrics(Call& call);

// signing.cpp
Task<Response> sign_request(Call& call);
/// The table properties that make a client use `sign_request`. Empty unless the client asked for remote signing.
json::object signing_config(const Call& call);

}  // namespace firn::iceberg::rest
