// Token requests, bearer tokens, catalog signatures and requests to sign. No input authenticates, because no corpus has
// the secret. Whatever the remote signer signs addresses a valid bucket.
#include "firn/gateway/client_auth.h"

#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>

#include "auth/bearer_token.h"
#include "auth/catalog_signature.h"
#include "firn/base/assert.h"
#include "firn/objects/names.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::gateway;
  constexpr firn::UnixMs kNow = 1'369'353'600'000;  // 20130524T000000Z
  static const RootCredentialSource credentials("key", "a secret that no corpus holds");
  static const std::vector<std::string> domains{"s3.test"};

  // Lines: method, URI, region, body, then headers as name:value.
  std::istringstream lines(std::string(reinterpret_cast<const char*>(data), size));
  RemoteSignRequest to_sign;
  ServiceRequest request{.received_ms = kNow, .credentials = &credentials, .domains = &domains};
  for (std::string* line : {&to_sign.method, &to_sign.uri, &to_sign.region, &request.body}) std::getline(lines, *line);
  Fields fields;
  for (std::string name, value; std::getline(lines, name, ':') && std::getline(lines, value);) {
    request.headers.emplace_back(name, value);
    if (!name.empty() && name.size() + value.size() < 32 * 1024) fields.insert(name, value);
  }
  to_sign.headers = request.headers;

  FIRN_ASSERT(token_response(request).status >= 400);
  FIRN_ASSERT(!verify_bearer_token(credentials, request.body, kNow));
  const Query query;
  const RequestToSign sent{to_sign.method, to_sign.uri, request.body, query, fields};
  if (const auto signature = CatalogSignature::read(sent, credentials, kNow)) {
    FIRN_ASSERT(!signature->verify(signature->stated_sha256()));
  }
  request.identity.access_key = "key";
  if (const auto made = sign_for_caller(request, to_sign)) FIRN_ASSERT(firn::objects::check_bucket_name(made->bucket));
  return 0;
}
