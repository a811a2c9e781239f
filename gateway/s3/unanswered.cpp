#include <string>

#include "s3/error_reply.h"
#include "s3/handlers.h"
#include "s3/operations.h"

namespace firn::gateway {

// Unsupported S3 operations are rejected explicitly, and never run as another operation.
Task<Reply> not_implemented([[maybe_unused]] Request& request) {
  co_return client_error(Errc::not_implemented, "This operation is not implemented.");
}

// A 405 lists the methods that the resource supports (RFC 9110, 15.5.6).
Task<Reply> method_not_allowed(Request& request) {
  const Scope scope = scope_of(request);
  std::string allowed;
  for (const Verb method : {Verb::get, Verb::head, Verb::put, Verb::post, Verb::delete_}) {
    const Operation& operation = route(method, scope, request.query, *request.headers);
    if (operation.handle == method_not_allowed || is_absent(operation)) continue;
    allowed.append(allowed.empty() ? "" : ", ").append(boost::beast::http::to_string(method));
  }
  Reply reply = error_reply(error(Errc::method_not_allowed), request);
  reply.add("Allow", std::move(allowed));
  co_return reply;
}

}  // namespace firn::gateway
