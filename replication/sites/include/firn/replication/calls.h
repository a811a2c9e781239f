#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/wire.h"
#include "firn/objects/body.h"
#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

namespace firn::replication {

/// An authenticated member of this site's set.
struct Caller {
  Membership membership;
  Member peer;
};

/// The calls that this site serves. It is filled before the first request. Handlers run on any io thread.
struct Calls {
  using Handler = std::function<Task<std::string>(const Caller&, std::string_view request)>;
  using StreamHandler =
      std::function<Task<std::unique_ptr<objects::ObjectReader>>(const Caller&, std::string_view request)>;

  template <class Request>
  void serve(const Services& services,
             Task<typename Request::Response> (*handler)(const Services&, const Caller&, const Request&)) {
    handlers[Request::kCall] = [&services, handler](const Caller& caller, std::string_view bytes) -> Task<std::string> {
      Request request{};
      if (!metadata::wire::decode(bytes, request)) co_return error(Errc::bad_request, "malformed call");
      CO_TRY_LET(const auto response, co_await handler(services, caller, request));
      co_return metadata::wire::encode(response);
    };
  }

  std::map<std::string_view, Handler> handlers;
  std::map<std::string_view, StreamHandler> streams;
};

// Each part of site replication adds its calls.
void serve_feed(Calls& calls, const Services& services);
void serve_verification(Calls& calls, const Services& services);
void serve_summaries(Calls& calls, const Services& services);
void serve_failover(Calls& calls, const Services& services);

}  // namespace firn::replication
