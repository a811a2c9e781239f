#include "http/service_endpoints.h"

#include <gtest/gtest.h>

#include <string>

#include "test_client.h"
#include "test_server.h"

namespace firn::gateway {
namespace {
namespace service_endpoints_test {

using namespace test;

int status_of(TestServer& server, std::string_view method, std::string_view path, std::string_view headers = {}) {
  Client client(server.port());
  client.send(std::string(method) + " " + std::string(path) + " HTTP/1.1\r\nHost: h\r\n" + std::string(headers) +
              "\r\n");
  const auto answer = client.receive(method == "HEAD");
  return answer ? answer->status : 0;
}

TEST(HealthEndpoints, SayOnlyTheirStatusToAnybody) {
  TestServer server;
  for (const char* path : {"/firn/health/live", "/firn/health/ready", "/minio/health/live", "/minio/health/ready",
                           "/minio/health/cluster", "/minio/health/cluster?maintenance=true"}) {
    for (const char* method : {"GET", "HEAD"}) EXPECT_EQ(status_of(server, method, path), 200) << method << path;
  }
  Client client(server.port());
  client.send("GET /firn/health/ready HTTP/1.1\r\nHost: h\r\n\r\n");
  EXPECT_EQ(client.receive()->body, "");
}

TEST(HealthEndpoints, FollowTheStateOfTheStore) {
  TestServer server;
  server.health().write_quorum_ = false;
  EXPECT_EQ(status_of(server, "GET", "/minio/health/cluster"), 503);
  EXPECT_EQ(status_of(server, "GET", "/firn/health/ready"), 200);
  server.health().ready_ = false;
  EXPECT_EQ(status_of(server, "GET", "/firn/health/ready"), 503);
  EXPECT_EQ(status_of(server, "HEAD", "/minio/health/ready"), 503);
  EXPECT_EQ(status_of(server, "GET", "/firn/health/live"), 200);
}

TEST(HealthEndpoints, AreAllThatIsAnsweredBeforeTheStoreIsOpen) {
  TestServer server(Server::Options{.metrics_public = true});
  server.serve(false);
  EXPECT_EQ(status_of(server, "GET", "/firn/health/live"), 200);
  EXPECT_EQ(status_of(server, "GET", "/firn/metrics"), 200);
  EXPECT_EQ(status_of(server, "GET", "/b/10"), 503);
  EXPECT_EQ(status_of(server, "GET", "/firn/admin/v1/status"), 503);
  server.serve(true);
  EXPECT_EQ(status_of(server, "GET", "/b/10"), 403) << "without a signature";
}

TEST(ServiceUnavailable, TellsClientsToTryAgainInASecond) {
  TestServer server;
  const auto retry_after = [&server] {
    Client client(server.port());
    client.send(get("/b/10"));
    return client.receive()->header("x-amz-retry-after");
  };
  EXPECT_EQ(retry_after(), "");
  server.serve(false);
  EXPECT_EQ(retry_after(), "1000");
}

TEST(AdminEndpoint, TellsWhatAStartWaitsForToNobodyButAdministrators) {
  TestServer server;
  server.serve(false);
  const auto said = [&server](const std::string& request) {
    Client client(server.port());
    client.send(request);
    const auto answer = client.receive();
    return std::to_string(answer->status) + " " + answer->header("x-message");
  };
  EXPECT_EQ(said(get("/firn/admin/v1/status")), "503 The server is starting, and waits: node 2 has another key.");
  EXPECT_EQ(said("GET /firn/admin/v1/status HTTP/1.1\r\nHost: h\r\n\r\n"), "503 ");
  EXPECT_EQ(said(get("/b/10")), "503 ");
}

TEST(HealthEndpoints, OpenNoOtherPathAndNoOtherMethod) {
  TestServer server;
  for (const char* path :
       {"/firn/health/other", "/firn/health/live/", "/firn/health", "/minio/health/livex", "/firn/"}) {
    EXPECT_EQ(status_of(server, "GET", path), 403) << path;
  }
  EXPECT_EQ(status_of(server, "PUT", "/firn/health/live"), 403);
  EXPECT_EQ(status_of(server, "DELETE", "/firn/health/live"), 403);
}

TEST(ServiceEndpoints, OnlyUnsignedProbesTakePrecedenceOverKeysOfAVirtualHostBucket) {
  TestServer server(Server::Options{.domains = {"s3.example.com"}, .metrics_public = true});
  const auto status = [&server](const std::string& target, const std::string& headers = {}) {
    Client client(server.port());
    client.send("GET " + target + " HTTP/1.1\r\nHost: uploads.s3.example.com\r\n" + headers + "\r\n");
    return client.receive()->status;
  };
  for (const std::string path : {"/firn/health/live", "/minio/health/ready", "/minio/health/cluster/read"}) {
    EXPECT_EQ(status(path), 200) << path;
    EXPECT_GE(status(path, "Authorization: AWS key:c2ln\r\n"), 400) << path << ": the signature is checked";
    EXPECT_GE(status(path + "?X-Amz-Signature=00"), 400) << path;
  }
  EXPECT_EQ(status("/firn/metrics"), 403);
}

TEST(ClusterProbes, ReturnMinioStatusCodesAndHeaders) {
  TestServer server;
  const auto probe = [&server](const std::string& target) {
    Client client(server.port());
    client.send("GET /minio/health/" + target + " HTTP/1.1\r\nHost: h\r\n\r\n");
    const auto answer = client.receive();
    std::string text = std::to_string(answer->status);
    for (const std::string name : {"write-quorum", "read-quorum", "healing-drives", "server-status"}) {
      if (const auto value = answer->header("x-minio-" + name); !value.empty()) text += " " + name + "=" + value;
    }
    return text;
  };
  EXPECT_EQ(probe("cluster"), "200 write-quorum=5");
  server.health().write_quorum_ = false;
  EXPECT_EQ(probe("cluster/read"), "200 read-quorum=4");
  EXPECT_EQ(probe("cluster?maintenance=false"), "503 write-quorum=5");
  EXPECT_EQ(probe("cluster?maintenance=true"), "412 write-quorum=5 healing-drives=2");
  EXPECT_EQ(probe("cluster?distributed=true"), "503 write-quorum=5 server-status=peer-unreachable");
  server.serve(false);
  EXPECT_EQ(probe("cluster?maintenance=true"), "503 server-status=offline");
  EXPECT_EQ(probe("cluster/read"), "503 server-status=offline");
  EXPECT_EQ(probe("live"), "200 server-status=offline");
}

TEST(MetricsEndpoint, NeedsItsToken) {
  TestServer server(Server::Options{.metrics_token = "the token"});
  EXPECT_EQ(status_of(server, "GET", "/firn/metrics"), 403);
  EXPECT_EQ(status_of(server, "GET", "/firn/metrics", "Authorization: Bearer another\r\n"), 403);
  EXPECT_EQ(status_of(server, "GET", "/firn/metrics", "Authorization: the token\r\n"), 403);
  EXPECT_EQ(status_of(server, "GET", "/firn/metrics", "Authorization: Bearer the token\r\n"), 200);
}

TEST(MetricsEndpoint, IsClosedWithoutATokenAndOpenWhenPublic) {
  TestServer closed;
  EXPECT_EQ(status_of(closed, "GET", "/firn/metrics", "Authorization: Bearer \r\n"), 403);
  TestServer open(Server::Options{.metrics_public = true});
  Client client(open.port());
  client.send("GET /firn/metrics HTTP/1.1\r\nHost: h\r\n\r\n");
  const auto answer = client.receive();
  EXPECT_EQ(answer->status, 200);
  EXPECT_NE(answer->body.find("# TYPE firn_http_connections gauge"), std::string::npos);
}

}  // namespace service_endpoints_test
}  // namespace
}  // namespace firn::gateway
