#include <gtest/gtest.h>

#include "firn/outbound/signer.h"
#include "signed_request.h"

namespace firn::gateway {
namespace {

using namespace test;

using outbound::sign_v4;
using outbound::UnsignedRequest;

const sigv4::Signer kOwnSigner{kAccessKey, kSecretKey};

/// As the gateway would receive it.
ClientRequest received(const outbound::Request& sent) {
  const auto mark = sent.path.find('?');
  return {.method = sent.method,
          .path = sent.path.substr(0, mark),
          .query = mark == std::string::npos ? "" : sent.path.substr(mark + 1),
          .headers = sent.headers};
}

std::optional<Errc> refusal(const UnsignedRequest& request, const sigv4::Signer& signer, UnixMs now = kThen) {
  const RootCredentialSource credentials{std::string(kAccessKey), std::string(kSecretKey)};
  const SignatureAuthenticator authenticator(credentials);
  return authenticate(authenticator, received(sign_v4(request, signer, kThen)), now).code();
}

TEST(SignedRequestOfOurOwn, IsAccepted) {
  EXPECT_EQ(refusal({"GET", "/firn/admin/v1/status", {}, {{"host", "127.0.0.1:9000"}}}, kOwnSigner), std::nullopt);
}

TEST(SignedRequestOfOurOwn, MayHaveParametersOfAnyText) {
  const UnsignedRequest request{"POST",
                                "/firn/admin/v1/jobs/backup",
                                {{"file", "/a b/100%41+ü&c=d*"}, {"also", ""}, {"a", "~"}, {"a", "1"}},
                                {{"host", "[::1]:9000"}}};
  EXPECT_EQ(refusal(request, kOwnSigner), std::nullopt);
  EXPECT_EQ(sign_v4(request, kOwnSigner, kThen).path,
            "/firn/admin/v1/jobs/backup?file=%2Fa%20b%2F100%2541%2B%C3%BC%26c%3Dd%2A&also=&a=~&a=1");
}

TEST(SignedRequestOfOurOwn, IsRefusedWithAnotherSecret) {
  const UnsignedRequest request{"GET", "/", {}, {{"host", "h:1"}}};
  EXPECT_EQ(refusal(request, {kAccessKey, "another"}), Errc::signature_does_not_match);
  EXPECT_EQ(refusal(request, {"another", kSecretKey}), Errc::invalid_access_key_id);
}

TEST(SignedRequestOfOurOwn, GrowsOld) {
  constexpr UnixMs kHourMs = 3'600'000;
  EXPECT_EQ(refusal({"GET", "/", {}, {{"host", "h:1"}}}, kOwnSigner, kThen + kHourMs), Errc::request_time_too_skewed);
}

}  // namespace
}  // namespace firn::gateway
