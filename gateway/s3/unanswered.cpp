#include <string>

#include "s3/cors.h"
#include "s3/error_reply.h"
#include "s3/handlers.h"
#include "s3/operation.h"
#include "s3/s3_errors.h"

namespace firn::gateway {

namespace {

constexpr S3ErrorRow kNoCors = {Errc::access_denied, 403, "AccessForbidden",
                                "CORSResponse: CORS is not enabled for this bucket."};

}  // namespace

// What S3 has and Firn does not (yet): said, never done as something else.
Task<Reply> not_implemented([[maybe_unused]] Request& request) {
  co_return client_error(Errc::not_implemented, "This operation is not implemented.");
}

// A 405 lists the methods that the resource supports (RFC 9110, 15.5.6).
Task<Reply> method_not_allowed(Request& request) {
  const Scope scope = scope_of(request);
  std::string allowed;
  for (const Verb method : {Verb::get, Verb::head, Verb::put, Verb::post, Verb::delete_}) {
    const auto handler = route(method, scope, request.query, *request.headers).handle;
    if (handler == method_not_allowed || handler == not_implemented) continue;
    allowed.append(allowed.empty() ? "" : ", ").append(boost::beast::http::to_string(method));
  }
  Reply reply = error_reply(error(Errc::method_not_allowed), request);
  reply.add("Allow", std::move(allowed));
  co_return reply;
}

// OPTIONS: a browser asks whether a page from elsewhere may send the request it names. No bucket has rules for that
// yet.
Task<Reply> preflight(Request& request) {
  const std::string_view asked = request.header("Access-Control-Request-Method");
  const ErrorElement elements[] = {{"Method", std::string(asked.empty() ? "OPTIONS" : asked)},
                                   {"ResourceType", "BUCKET"}};
  co_return error_reply(kNoCors, request, elements);
}

}  // namespace firn::gateway
