// Mounted services over real sockets: routing, authentication, authorisation, bodies and errors.
#include <gtest/gtest.h>

#include <mutex>
#include <stdexcept>
#include <vector>

#include "auth/bearer_token.h"
#include "firn/base/digest.h"
#include "firn/gateway/audit.h"
#include "firn/gateway/client_auth.h"
#include "http/admin_endpoint.h"
#include "test_client.h"
#include "test_server.h"

namespace firn::gateway {
namespace {

using namespace test;

/// Describes the request that it received.
class EchoService final : public Service {
 public:
  Result<ServiceRoute> route(const ServiceRequest& request) const override {
    if (request.path == "/unknown") return Errc::no_such_key;
    if (request.path == "/tokens") {
      return ServiceRoute{.operation = "Token", .body_bytes_max = kTokenRequestBytesMax, .is_public = true};
    }
    if (request.path == "/checks" || request.path == "/forgets") {
      return ServiceRoute{.operation = "ApiEcho", .handler_authorizes = true};
    }
    return ServiceRoute{
        .operation = "ApiEcho", .action = "api:Echo", .bucket = "b", .name = "n", .body_bytes_max = 100};
  }
  Task<ServiceResponse> handle(const ServiceRequest& request, const ServiceRoute& route) override {
    ++calls;
    if (route.is_public) co_return token_response(request);
    if (request.path == "/checks") CO_TRY(co_await request.access->check("api:Echo", Resource()));
    if (request.path == "/throw") throw std::runtime_error("as told");
    ServiceResponse response{.status = 201, .headers = {}, .body = request.body};
    std::string seen = request.method + " " + request.raw_path + " " + request.identity.access_key;
    for (const std::string& segment : request.segments) seen += " [" + to_hex(segment) + "]";
    for (const auto& [name, value] : request.parameters) seen += " " + name + "=" + value;
    response.headers.emplace_back("x-seen", seen);
    response.headers.emplace_back("x-peer", request.peer);
    response.headers.emplace_back("x-host", *request.header("host"));
    co_return response;
  }
  std::atomic<int> calls{0};
};

ServiceResponse plain_error(const ServiceError& failure) {
  return {.status = failure.unauthenticated ? 401U : failure.status,
          .body = "api " + std::string(to_string(failure.code))};
}

struct EchoAdmin final : AdminHandler {
  std::string_view action(std::string_view method, std::string_view /*path*/) const override {
    return method == "GET" ? "firn:Read" : "firn:Write";
  }
  Task<AdminReply> handle(AdminRequest request) override {
    co_return AdminReply{.json = request.path + " " + request.identity.access_key + " " + request.body};
  }
};

/// Keeps the decisive check of each request as "action decision".
struct Decisions final : AuditSink {
  void record(const AuditRecord& record) override {
    const AuditCheck* const check = record.decisive;
    const std::lock_guard lock(mutex);
    seen.push_back(check == nullptr ? "none" : check->action + (check->allowed ? " allow" : " deny"));
  }
  std::mutex mutex;
  std::vector<std::string> seen;
};

class Mounts : public testing::Test {
 protected:
  Mounts() {
    server_.mount({"/_api", Authentication::bearer_or_sigv4, &service_, plain_error});
    server_.mount(admin_service_.mount(), names_administration);
  }
  Answer ask(const std::string& bytes) {
    Client client(server_.port());
    client.send(bytes);
    return client.receive().value_or(Answer{});
  }
  Answer post(const std::string& target, const std::string& headers, const std::string& body = {},
              const std::string& host = "h") {
    return ask("POST " + target + " HTTP/1.1\r\nHost: " + host + "\r\n" + headers +
               "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  }
  std::string bearer() {
    return "Authorization: Bearer " + make_bearer_token({server_.credentials().find(kAccessKey)}, kThen + 60'000) +
           "\r\n";
  }

  EchoService service_;
  EchoAdmin admin_;
  AdminService admin_service_{admin_};
  Decisions decisions_;
  TestServer server_{{.domains = {"s3.test"}}};
};

TEST_F(Mounts, PassTheRequestAndReturnTheResponse) {
  const Answer answer = post("/_api/a%2Fb/c+d?x=1%202", bearer(), "hello");
  EXPECT_EQ(answer.status, 201);
  EXPECT_EQ(answer.body, "hello");
  EXPECT_EQ(answer.header("x-seen"), "POST /a%2Fb/c+d " + std::string(kAccessKey) + " [612f62] [632064] x=1 2");
  EXPECT_EQ(answer.header("x-host"), "h");
  EXPECT_TRUE(answer.header("x-peer").starts_with("127.0.0.1:"));
  EXPECT_EQ(post("/_api", bearer()).status, 201);
  EXPECT_NE(server_.registry().text().find(R"(operation="ApiEcho",status="2xx"})"), std::string::npos);
}

TEST_F(Mounts, LeaveOtherPathsAndVirtualHostedObjectsToS3) {
  EXPECT_EQ(ask(get("/_apis/3")).body, "abc");
  const std::string signed_put = request_head({.method = "PUT", .path = "/_api/k"}, kEmptySha256, 0, "b.s3.test");
  EXPECT_EQ(ask(signed_put).header("x-bucket"), "b");
  EXPECT_EQ(service_.calls, 0);
  EXPECT_EQ(post("/_api/k", bearer(), {}, "b.s3.test").status, 201);
}

TEST_F(Mounts, ReportFailuresInTheirOwnFormat) {
  EXPECT_EQ(post("/_api/x", "").status, 401);
  EXPECT_EQ(post("/_api/unknown", "").status, 401);
  EXPECT_EQ(post("/_api/unknown", bearer()).body, "api no_such_key");
  EXPECT_EQ(post("/_api/%zz", bearer()).body, "api invalid_uri");
  EXPECT_EQ(post("/_api/x", bearer(), std::string(101, 'x')).body, "api max_message_length_exceeded");
  EXPECT_EQ(ask("POST /_api/x HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n" + bearer() + "\r\n65\r\n" +
                std::string(101, 'x') + "\r\n0\r\n\r\n")
                .body,
            "api max_message_length_exceeded");
  EXPECT_EQ(service_.calls, 0);
  EXPECT_EQ(post("/_api/throw", bearer()).body, "api internal");
}

TEST_F(Mounts, AreUnavailableUntilTheServerIsServing) {
  server_.serve(false);
  EXPECT_EQ(post("/_api/x", bearer()).status, 503);
  EXPECT_EQ(service_.calls, 0);
}

TEST_F(Mounts, DecideTheActionOfEachRoute) {
  server_.secure({.audit = &decisions_});
  EXPECT_EQ(post("/_api/x", bearer()).status, 201);
  EXPECT_EQ(ask(get("/firn/admin/v1/status")).status, 200);
  EXPECT_EQ(ask(request_head({.method = "POST", .path = "/firn/admin/v1/status"})).status, 200);
  EXPECT_EQ(post("/_api/x", "").status, 401);
  server_.stop(std::chrono::seconds(10));
  EXPECT_EQ(decisions_.seen,
            (std::vector<std::string>{"api:Echo allow", "firn:Read allow", "firn:Write allow", "none"}));
}

TEST_F(Mounts, WithholdTheResponseOfAHandlerThatDecidedNothing) {
  EXPECT_EQ(post("/_api/checks", bearer()).status, 201);
  EXPECT_EQ(post("/_api/forgets", bearer()).body, "api internal");
}

TEST_F(Mounts, GiveAdminRoutesTheSignedBodyAndTheIdentity) {
  std::string request = request_with_body("/firn/admin/v1/jobs/x", "{}");
  EXPECT_EQ(ask(request).body, "jobs/x " + std::string(kAccessKey) + " {}");
  request.back() = ']';
  EXPECT_EQ(ask(request).body, "content_sha256_mismatch");
  EXPECT_EQ(post("/firn/admin/v1/jobs/x", bearer()).status, 400);
  EXPECT_EQ(post("/firn/admin/v1/jobs/x", "").status, 403);
}

TEST_F(Mounts, AcceptATokenUntilItExpires) {
  const Answer issued = post("/_api/tokens", "",
                             "grant_type=client_credentials&client_id=" + std::string(kAccessKey) +
                                 "&client_secret=" + std::string(kSecretKey));
  ASSERT_EQ(issued.status, 200) << issued.body;
  const std::size_t at = issued.body.find("firn1.");
  const std::string header = "Authorization: bearer " + issued.body.substr(at, issued.body.find('"', at) - at) + "\r\n";
  EXPECT_EQ(post("/_api/x", header).status, 201);
  server_.clock().advance(kTokenLifetime);
  EXPECT_EQ(post("/_api/x", header).status, 401);
}

/// The signatures were computed by botocore's SigV4Auth. The base64 digest is how Iceberg's Java client sends it.
TEST_F(Mounts, AcceptSigV4AsIcebergClientsSendIt) {
  const auto send = [this](const std::string& service, const std::string& digest, const std::string& signature,
                           const std::string& body) {
    const std::string headers =
        "x-amz-date: 20130524T000000Z\r\n" + (digest.empty() ? "" : "x-amz-content-sha256: " + digest + "\r\n") +
        "Authorization: AWS4-HMAC-SHA256 Credential=" + std::string(kAccessKey) + "/20130524/us-east-1/" + service +
        "/aws4_request, SignedHeaders=host;" + (digest.empty() ? "" : "x-amz-content-sha256;") +
        "x-amz-date, Signature=" + signature + "\r\n";
    return post("/_api/v1/a%1Fb/c%20d+e?x=1+2", headers, body).status;
  };
  const std::string body = R"({"a":1})";
  const std::string cases[][3] = {
      {"execute-api", "", "0d26ca4931d7d7744f887c64d120b43628bca24787a994f800d6c8e5fc46a439"},
      {"s3tables", "", "a15b5c050f700e67ffc220e1ba4c388a70c752559c6898af419cb056a568b17e"},
      {"glue", to_base64(sha256(as_bytes(body))), "2310cb4d145b9e8ed4f603a51060903336c3041c1fee2388e170884c244fd328"},
      {"s3", to_hex(sha256(as_bytes(body))), "24fe3e9d26b91438f042873ac97a97f22dfdc4141a47e6dd7a5e8e2e39b66cb4"}};
  for (const auto& [service, digest, signature] : cases) {
    EXPECT_EQ(send(service, digest, signature, body), 201) << service;
    EXPECT_EQ(send(service, digest, signature, R"({"a":2})"), digest.empty() ? 401 : 400) << service;
    EXPECT_EQ(send(service, digest, std::string(64, '0'), body), 401) << service;
  }
  EXPECT_EQ(send("sts", "", "3c856cf9dc421cba73365352d680452ee8fbfc0d95b91b578c74f14a6d54b3b4", body), 401);
  EXPECT_EQ(send("s3", "UNSIGNED-PAYLOAD", cases[3][2], body), 400);
  server_.clock().advance(std::chrono::minutes(16));
  EXPECT_EQ(send(cases[0][0], "", cases[0][2], body), 401);
  EXPECT_EQ(service_.calls, 4);
}

}  // namespace
}  // namespace firn::gateway
