#include "s3/open_ended.h"

#include <string>

#include "s3/request_access.h"

namespace firn::gateway {

Task<CredentialPtr> find_signer(const Request& request) {
  const std::string* const in_query = request.query.find("X-Amz-Security-Token");
  const std::string_view token =
      in_query != nullptr ? std::string_view(*in_query) : request.header("x-amz-security-token");
  return request.access->credentials().find_or_load(request.identity.access_key, std::string(token));
}

Task<> authorize_again(Request& request, const CredentialPtr& first, std::string_view action, Resource resource) {
  RequestAccess& access = *request.access;
  const Arrival arrival = access.arrival();
  const Security security = access.security();
  request.received_ms = system_clock_source().now_unix_ms();
  access.reset(security);
  access.arrival() = arrival;
  const KnownBucket* const known = co_await access.buckets().load(request.bucket);
  request.found_bucket = &known->found;
  if (first) {
    CO_TRY_LET(const CredentialPtr signer, co_await find_signer(request));
    if (!signer || signer->secret_key != first->secret_key) co_return Errc::access_denied;
    assign_identity(request.identity, signer->access_key, signer->principal);
  }
  co_return co_await access.check(action, resource);
}

}  // namespace firn::gateway
