#include "run.h"
#include "s3/bucket_settings.h"
#include "s3/operations.h"
#include "s3_fixture.h"

namespace firn::test {
namespace {

using gateway::Operation;
using gateway::Scope;
using Questions = std::vector<std::string>;

/// A user of the default account whose policy has these statements.
identity::PrincipalPtr user(const std::string& statements) {
  identity::Principal made{.account = std::string(identity::kDefaultAccount), .name = "user"};
  if (!statements.empty()) {
    const std::string document = R"({"Version":"2012-10-17","Statement":[)" + statements + "]}";
    made.policies.push_back({"inline", policy::Policy::parse(document, policy::Kind::identity).value()});
  }
  return std::make_shared<const identity::Principal>(std::move(made));
}

struct Authorization : S3Fixture {
  Authorization() {
    for (const char* key : {"key", "source"}) EXPECT_EQ(send(std::string("PUT /bucket/") + key, {}, key).status, 200U);
    authorizer.asked.clear();
  }
  void deny(std::string question) {
    authorizer.denies = [question](const std::string& asked) { return asked == question; };
  }
  /// Sends a request that selects the row.
  Answer request(const Operation& operation, Headers headers = {}) {
    std::string line(boost::beast::http::to_string(operation.method));
    line += operation.scope == Scope::service ? " /" : operation.scope == Scope::bucket ? " /bucket" : " /bucket/key";
    if (operation.subresource == "list-type") {
      line += "?list-type=2";
    } else if (operation.subresource == "partNumber") {
      line += "?partNumber=1&uploadId=" + upload;
    } else if (!operation.subresource.empty()) {
      line += "?" + std::string(operation.subresource);
    }
    if (!operation.header.empty()) headers.emplace_back(operation.header, "bucket/source");
    return send(line, headers);
  }
  const BucketId bucket = run(store.find_bucket("bucket"))->id;
  const std::string upload = start_upload("/bucket/key");
};

TEST_F(Authorization, PrecedesEveryOperationOfTheTable) {
  const identity::PrincipalPtr owner = principal;
  for (const identity::PrincipalPtr& stranger : {identity::PrincipalPtr(), user("")}) {
    principal = stranger;
    for (const Operation& operation : gateway::operations()) {
      if (operation.unauthenticated) continue;  // PostObject, whose signature is in its body.
      const Answer answer = request(operation);
      EXPECT_EQ(answer.operation, operation.name);
      EXPECT_EQ(answer.status, 403U) << operation.name;
    }
  }
  principal = owner;
  EXPECT_EQ(send("GET /bucket/key").body, "key");
}

TEST_F(Authorization, AsksTheExternalAuthorizerAboutEveryOperationOfTheTable) {
  authorizer.denies = [](const std::string&) { return true; };
  for (const Operation& operation : gateway::operations()) {
    if (operation.unauthenticated || operation.name == "DeleteObjects") continue;  // DeleteObjects checks each key.
    authorizer.asked.clear();
    EXPECT_EQ(request(operation).status, 403U) << operation.name;
    const char* const resource = operation.scope == Scope::service  ? " /"
                                 : operation.scope == Scope::object ? " bucket/key"
                                                                    : " bucket/";
    EXPECT_EQ(authorizer.asked, Questions{std::string(operation.action) + resource}) << operation.name;
  }
  EXPECT_EQ(send("GET /missing/key").code(), "AccessDenied");
  authorizer.denies = nullptr;
  EXPECT_EQ(send("GET /bucket/key").body, "key");
}

TEST_F(Authorization, ChecksTheExpectedOwnerOfEveryBucketOperation) {
  for (const Operation& operation : gateway::operations()) {
    if (operation.scope == Scope::service || gateway::is_absent(operation)) continue;
    EXPECT_EQ(request(operation, {{"x-amz-expected-bucket-owner", "other"}}).status, 403U) << operation.name;
  }
  EXPECT_EQ(send("GET /bucket/key", {{"x-amz-expected-bucket-owner", "0123owner"}}).body, "key");
}

TEST_F(Authorization, KeepsTheOrderOfErrors) {
  const Headers other{{"x-amz-expected-bucket-owner", "other"}};
  EXPECT_EQ(send("PUT /missing/" + std::string(1025, 'k'), other).code(), "KeyTooLongError");
  EXPECT_EQ(send("GET /missing?max-keys=x", other).code(), "InvalidArgument");
  EXPECT_EQ(send("GET /missing/key?versionId=x", other).code(), "AccessDenied");
  EXPECT_EQ(send("GET /missing/key?versionId=x").code(), "InvalidArgument");
  EXPECT_EQ(send("PUT /missing?acl", other).code(), "NoSuchBucket");
  EXPECT_EQ(send("PUT /missing?website", other).code(), "NotImplemented");
}

TEST_F(Authorization, CoversTheSourceOfACopy) {
  deny("s3:GetObject bucket/source");
  const Headers source{{"x-amz-copy-source", "bucket/source"}};
  EXPECT_EQ(send("PUT /bucket/key", source).code(), "AccessDenied");
  EXPECT_EQ(send("PUT /bucket/key?partNumber=1&uploadId=" + upload, source).code(), "AccessDenied");
  EXPECT_EQ(send("GET /bucket/key").body, "key");
}

TEST_F(Authorization, CoversReadingAndDeletingTheSourceOfARename) {
  for (const char* question : {"s3:GetObject bucket/source", "s3:DeleteObject bucket/source"}) {
    deny(question);
    EXPECT_EQ(send("PUT /bucket/key?renameObject", {{"x-amz-rename-source", "source"}}).code(), "AccessDenied");
  }
  EXPECT_EQ(send("GET /bucket/key").body, "key");
}

TEST_F(Authorization, CoversEachKeyOfDeleteObjects) {
  deny("s3:DeleteObject bucket/key");
  const std::string body = "<Delete><Object><Key>key</Key></Object><Object><Key>source</Key></Object></Delete>";
  const Answer answer = send("POST /bucket?delete", with_md5(body), body);
  EXPECT_EQ(answer.status, 200U);
  EXPECT_EQ(answer.elements("Code"), Questions{"AccessDenied"});
  EXPECT_EQ(send("GET /bucket/key").status, 200U);
  EXPECT_EQ(send("GET /bucket/source").status, 404U);
}

TEST_F(Authorization, AsksForAnotherActionOnAVersion) {
  const Headers cases = {{"GET /bucket/key?", "s3:GetObjectVersion"},
                         {"HEAD /bucket/key?", "s3:GetObjectVersion"},
                         {"DELETE /bucket/key?", "s3:DeleteObjectVersion"},
                         {"GET /bucket/key?attributes&", "s3:GetObjectVersionAttributes"},
                         {"GET /bucket/key?acl&", "s3:GetObjectVersionAcl"},
                         {"PUT /bucket/key?acl&", "s3:PutObjectVersionAcl"},
                         {"GET /bucket/key?tagging&", "s3:GetObjectVersionTagging"},
                         {"PUT /bucket/key?tagging&", "s3:PutObjectVersionTagging"},
                         {"DELETE /bucket/key?tagging&", "s3:DeleteObjectVersionTagging"},
                         {"PUT /bucket/key?retention&", "s3:PutObjectRetention"}};
  for (const auto& [line, action] : cases) {
    deny(action + " bucket/key");
    EXPECT_EQ(send(line + "versionId=null").status, 403U) << line;
  }
  deny("s3:GetObjectVersion bucket/source");
  EXPECT_EQ(send("PUT /bucket/key", {{"x-amz-copy-source", "bucket/source?versionId=null"}}).status, 403U);
  deny("s3:DeleteObjectVersion bucket/key");
  const std::string body = "<Delete><Object><Key>key</Key><VersionId>null</VersionId></Object></Delete>";
  EXPECT_EQ(send("POST /bucket?delete", with_md5(body), body).code(), "AccessDenied");
  EXPECT_EQ(send("GET /bucket/key").body, "key");
}

TEST_F(Authorization, DecidesWhetherGovernanceIsBypassed) {
  deny("s3:BypassGovernanceRetention bucket/key");
  for (const std::string key : {"key", "source"}) {
    const std::string body = "<Delete><Object><Key>" + key + "</Key><VersionId>null</VersionId></Object></Delete>";
    Headers bypass = with_md5(body);
    bypass.emplace_back("x-amz-bypass-governance-retention", "true");
    EXPECT_EQ(send("POST /bucket?delete", bypass, body).status, 200U);
    EXPECT_EQ(metadata.deletes.back().bypass_governance, key == "source");
    EXPECT_EQ(send("DELETE /bucket/" + key + "?versionId=null", bypass).status, 204U);
    EXPECT_EQ(metadata.deletes.back().bypass_governance, key == "source");
  }
}

TEST_F(Authorization, CoversSettingAndShowingLocks) {
  const Headers create{{"x-amz-bucket-object-lock-enabled", "true"}};
  deny("s3:PutBucketObjectLockConfiguration locked/");
  EXPECT_EQ(send("PUT /locked", create).status, 403U);
  authorizer.denies = nullptr;
  ASSERT_EQ(send("PUT /locked", create).status, 200U);
  const Headers lock{{"x-amz-object-lock-mode", "GOVERNANCE"},
                     {"x-amz-object-lock-retain-until-date", "2140-01-01T00:00:00Z"},
                     {"x-amz-object-lock-legal-hold", "ON"}};
  for (const std::string action : {"s3:PutObjectRetention", "s3:PutObjectLegalHold"}) {
    deny(action + " locked/key");
    EXPECT_EQ(send("PUT /locked/key", lock).status, 403U);
    EXPECT_EQ(send("POST /locked/key?uploads", lock).status, 403U);
  }
  authorizer.denies = nullptr;
  ASSERT_EQ(send("PUT /locked/key", lock).status, 200U);
  principal = user(R"({"Effect":"Allow","NotAction":"s3:GetObjectRetention","Resource":"*"})");
  const Answer head = send("HEAD /locked/key");
  EXPECT_EQ(head.header("x-amz-object-lock-mode"), "");
  EXPECT_EQ(head.header("x-amz-object-lock-legal-hold"), "ON");
}

TEST_F(Authorization, FailsClosedIfTheSettingsAreUnreadable) {
  const metadata::InitialEntry damaged{std::string(gateway::kSettingKind), "policy", "not a stored policy"};
  ASSERT_TRUE(run(store.create_bucket("damaged", "", {damaged})));
  for (const char* line : {"PUT /damaged/key", "GET /damaged/key", "DELETE /damaged/key", "GET /damaged"}) {
    EXPECT_GE(send(line).status, 500U) << line;
  }
  EXPECT_GE(send("PUT /bucket/copy", {{"x-amz-copy-source", "damaged/key"}}).status, 500U);
  EXPECT_GE(send("DELETE /damaged?policy").status, 500U);
  principal = identity::server_root();
  EXPECT_EQ(send("DELETE /damaged?policy").status, 204U);
}

// The external authoriser runs between the decision and the handler's read, so it can play the concurrent writer.
TEST_F(Authorization, IsRepeatedOnTheRecordThatIsServed) {
  const identity::PrincipalPtr owner = principal;
  const identity::PrincipalPtr reader = user(R"({"Effect":"Allow","Action":"s3:PutObject","Resource":"*"},
      {"Effect":"Allow","Action":["s3:Get*","s3:PutObjectTagging"],"Resource":"*",
       "Condition":{"StringEqualsIfExists":{"s3:ExistingObjectTag/class":"public"}}})");
  const Headers source{{"x-amz-copy-source", "bucket/key"}, {"x-amz-tagging-directive", "REPLACE"}};
  const std::pair<std::string, Headers> reads[] = {
      {"GET /bucket/key", {}},
      {"HEAD /bucket/key", {}},
      {"GET /bucket/key?tagging", {}},
      {"GET /bucket/key?attributes", {{"x-amz-object-attributes", "ETag"}}},
      {"PUT /bucket/copy", source}};
  for (const auto& [line, headers] : reads) {
    principal = owner;
    authorizer.meanwhile = nullptr;
    ASSERT_EQ(send("PUT /bucket/key", {{"x-amz-tagging", "class=public"}}, "public").status, 200U);
    principal = reader;
    EXPECT_EQ(send(line, headers).status, 200U) << line;
    authorizer.meanwhile = [this](const std::string& asked) -> Task<> {
      if (!asked.ends_with("bucket/key")) return metadata.barrier();
      return store.put_tags(bucket, "key", {{"class", "secret"}});
    };
    EXPECT_EQ(send(line, headers).status, 403U) << line;
  }
}

}  // namespace
}  // namespace firn::test
