#include "firn/minio_admin/admin_service.h"

#include <algorithm>
#include <atomic>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json/serialize.hpp>
#include <limits>
#include <utility>

#include "firn/base/try.h"
#include "firn/minio_admin/iam_import.h"
#include "route_table.h"
#include "sealed_body.h"

namespace firn::minio_admin {
namespace {

using gateway::ServiceRequest;
using gateway::ServiceResponse;
using gateway::ServiceRoute;

constexpr std::size_t kBodyBytesMax = 256 << 10;
/// Any user may send a sealed body. At about 100 ms each, the last in the queue waits for three seconds.
constexpr int kUnsealingMax = 32;

ServiceResponse error_response(unsigned status, std::string_view code, std::string_view message,
                               std::string_view request_id) {
  const json::object body{{"Code", code}, {"Message", message}, {"RequestId", request_id}};
  return {.status = status,
          .headers = {{"Content-Type", "application/json"}},
          .body = json::serialize(body),
          .error_code = code};
}

ServiceResponse format_error(const gateway::ServiceError& error) {
  const auto as = [&error](unsigned status, std::string_view code) {
    return error_response(status, code, error.message, error.request_id);
  };
  switch (error.code) {
    case Errc::access_denied: {
      std::string message = "Access Denied.";
      if (error.message.starts_with("User: ")) message.append(" ").append(error.message);
      return error_response(error.status, error.s3_code, message, error.request_id);
    }
    case Errc::malformed_policy:
      return as(400, "XMinioMalformedIAMPolicy");
    case Errc::invalid_argument:
    case Errc::validation_error:
    case Errc::entity_already_exists:
      return as(400, "XMinioAdminInvalidArgument");
    default:
      return as(error.status, error.s3_code);
  }
}

std::string body_of(const Route& route, const json::value& reply) {
  if (route.format == Route::Format::text) return std::string(reply.as_string());
  if (route.format == Route::Format::json) return json::serialize(reply);
  std::string text;
  for (const json::value& row : reply.as_array()) text += json::serialize(row) + "\n";
  return text;
}

Task<std::string> unseal_now(std::string password, std::string sealed) {
  CO_TRY_LET(const BodyKey key, derive_body_key(password, sealed));
  co_return open_body(key, sealed);
}

Task<std::string> seal_now(std::string password, std::string plain, bool uses_argon2) {
  co_return seal_body(password, plain, uses_argon2);
}

bool is_own(const Route& route, const Call& call, const identity::View& view) {
  return route.is_own != nullptr && call.caller().subject == identity::Subject::user && route.is_own(call, view);
}

/// MinIO's condition key for the lifetime of a service account. It is 0 until the body is read.
gateway::TextPairs conditions_of(const Route& route, const Call& call, bool has_body) {
  constexpr std::int64_t kEndless = std::numeric_limits<std::int32_t>::max();
  const bool creates = route.path.ends_with("add-service-account");
  if (!creates && route.path != "update-service-account") return {};
  std::int64_t seconds = 0;
  if (has_body) {
    const auto expiry = expiry_at(call.body, creates ? "expiration" : "newExpiration").value_or(std::nullopt);
    if (!expiry && !creates) return {};
    seconds = expiry.value_or(0) == 0 ? kEndless : (*expiry - call.http.received_ms) / 1000;
  }
  return {{"svc:durationseconds", std::to_string(seconds)}};
}

/// With the user's own ARN as the resource, only an explicit Deny or a limit stops the action.
Task<> authorize(const Route& route, const Call& call, bool own, bool has_body) {
  const gateway::TextPairs conditions = conditions_of(route, call, has_body);
  gateway::Resource resource{.context = &conditions};
  if (own) resource.arn = call.caller().arn;
  std::string_view action = route.action;
  if (!route.other_action.empty() && !call.http.authorize(action, resource)) action = route.other_action;
  co_return co_await call.http.access->check(action, resource);
}

void note_targets(const Call& call) {
  for (const char* name : {"user", "targetUser", "accessKey", "group", "members", "policies"}) {
    const auto text = text_at(call.body, name);
    call.http.access->note_target(name, text ? *text : join_names(texts_at(call.body, name).value_or({})));
  }
}

/// Keeps the reason of a denial that no policy caused.
Error explained(Error failure) {
  return failure.code == Errc::access_denied ? fail(kNotAllowed, std::move(failure.message)) : failure;
}

class AdminService final : public gateway::Service {
 public:
  explicit AdminService(const Backend& backend)
      : backend_(backend), unsealer_(boost::asio::make_strand(backend.runtime.blocking())) {}

  Result<ServiceRoute> route(const ServiceRequest& request) const override {
    // Version 4 has the same formats on the routes that are served.
    const std::string_view path = request.path;
    if (path.starts_with("/v1/")) return unserved(path.substr(4));  // The version of the KMS API.
    const bool versioned = path.starts_with("/v3/") || path.starts_with("/v4/");
    TRY_LET(const std::size_t index, find_route(request.method, versioned ? path.substr(4) : ""));
    const Route& row = route_at(index);
    ServiceRoute found{.operation = row.operation, .action = row.action, .index = index, .handler_authorizes = true};
    if (row.body != Route::Body::none) {
      found.body_bytes_max = row.path.starts_with("import-iam") ? kExportBytesMax : kBodyBytesMax;
    }
    return found;
  }

  Task<ServiceResponse> handle(const ServiceRequest& request, const ServiceRoute& found) override {
    if (request.identity.principal == nullptr) co_return Errc::access_denied;
    const Route& route = route_at(found.index);
    if (route.stream != nullptr) {
      const Call call{.http = request};
      CO_TRY(co_await authorize(route, call, false, false));
      co_return co_await route.stream(call, backend_);
    }
    Reply reply = co_await execute(route, request);
    if (reply) co_return co_await respond(route, request, *reply);
    // For this route mc compares the whole message, to fall back to the caller's own keys.
    if (reply.code() == Errc::access_denied && route.path.ends_with("list-access-keys-bulk"))
      co_return Errc::access_denied;
    const Failure* failure = failure_of(reply.error());
    if (failure == nullptr) co_return std::move(reply).error();
    co_return error_response(failure->status, failure->code, reply.error().message, request.request_id);
  }

 private:
  Task<json::value> execute(const Route& route, const ServiceRequest& request) {
    Call call{.http = request, .is_ldap = route.path.find("/ldap") != std::string_view::npos};
    // Reading the directory needs a metadata leader, and `mc admin info` must work without one.
    identity::SnapshotPtr snapshot;
    if (route.run == nullptr) {
      CO_TRY_LET(snapshot, co_await backend_.directory.current());
    }
    bool own = snapshot && is_own(route, call, *snapshot);
    CO_TRY(co_await authorize(route, call, own, false));
    if (route.edit != nullptr) {
      if (auto allowed = identity::check_may_edit(call.caller()); !allowed) co_return explained(allowed.error());
    }
    if (route.body == Route::Body::json) {
      CO_TRY_LET(call.body, parse_object(request.body));
    } else if (route.body == Route::Body::sealed_json) {
      CO_TRY_LET(const std::string plain, co_await unseal(request));
      CO_TRY_LET(call.body, parse_object(plain));
      // The body may name another user, or a lifetime.
      own = snapshot && is_own(route, call, *snapshot);
      CO_TRY(co_await authorize(route, call, own, true));
    } else if (route.body == Route::Body::sealed_list) {
      CO_TRY_LET(const std::string plain, co_await unseal(request));
      CO_TRY_LET(call.list, parse_list(plain));
    }
    if (call.is_ldap && backend_.ldap == nullptr) co_return ldap::not_configured();
    if (route.look_up != nullptr) CO_TRY(co_await route.look_up(call, *backend_.ldap, *snapshot));
    note_targets(call);
    if (route.read != nullptr) co_return route.read(call, *snapshot);
    if (route.run != nullptr) co_return co_await route.run(call, backend_);
    co_return co_await edit(route, call, own);
  }

  Task<json::value> edit(const Route& route, const Call& call, bool own) {
    json::value reply;
    identity::Edit change = [&](identity::Transaction& transaction) -> Result<> {
      if (own && !is_own(route, call, transaction)) return client_error(Errc::access_denied, "Access Denied.");
      if (call.first_edit) TRY(call.first_edit(transaction));
      TRY_LET(reply, route.edit(call, transaction));
      return Unit{};
    };
    auto changed = co_await identity::change_as(backend_.directory, call.http.identity.principal, std::move(change));
    if (!changed) co_return explained(std::move(changed).error());
    co_return reply;
  }

  Task<std::string> unseal(const ServiceRequest& request) {
    return in_turn(unseal_now(std::string(request.secret_key), request.body), true);
  }

  /// One at a time, which bounds Argon2's memory and leaves the other blocking threads free.
  Task<std::string> in_turn(Task<std::string> derivation, bool may_reject) {
    const auto leave = [](std::atomic<int>* count) { --*count; };
    const std::unique_ptr<std::atomic<int>, decltype(leave)> queued(&unsealing_, leave);
    if (++unsealing_ > kUnsealingMax && may_reject) co_return Errc::slow_down;
    co_return co_await boost::asio::co_spawn(unsealer_, std::move(derivation), boost::asio::use_awaitable);
  }

  Task<ServiceResponse> respond(const Route& route, const ServiceRequest& request, const json::value& reply) {
    ServiceResponse response{.status = route.status};
    if (reply.is_null()) co_return response;
    response.body = body_of(route, reply);
    response.headers = {{"Content-Type", route.seals_response ? "application/octet-stream" : "application/json"}};
    if (route.seals_response) {
      const std::string* const agent = request.header("user-agent");
      const bool uses_argon2 = agent == nullptr || agent->find("madmin-go/") == std::string::npos;
      auto sealing = seal_now(std::string(request.secret_key), std::move(response.body), uses_argon2);
      // A full queue must not lose the reply to a change, which may hold a new secret.
      CO_TRY_LET(response.body, co_await in_turn(std::move(sealing), request.method == "GET"));
    }
    co_return response;
  }

  const Backend backend_;
  boost::asio::strand<boost::asio::thread_pool::executor_type> unsealer_;
  std::atomic<int> unsealing_ = 0;
};

}  // namespace

std::unique_ptr<gateway::Service> make_service(identity::Directory& directory, objects::Store& store, Runtime& runtime,
                                               gateway::AdminHandler& admin, ldap::Server* ldap) {
  return std::make_unique<AdminService>(Backend{directory, store, runtime, admin, ldap});
}

gateway::Mount mount_of(gateway::Service& service) {
  return {.prefix = "/minio/admin", .service = &service, .error_format = format_error};
}

gateway::Mount kms_mount_of(gateway::Service& service) {
  return {.prefix = "/minio/kms", .service = &service, .error_format = format_error};
}

}  // namespace firn::minio_admin
