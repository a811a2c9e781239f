#include "s3_fixture.h"

namespace firn::test {
namespace {

std::string repeated(const std::string& text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) all += text;
  return all;
}

std::string tag(const std::string& key, const std::string& value = "v") {
  return "<Tag><Key>" + key + "</Key><Value>" + value + "</Value></Tag>";
}

std::string distinct_tags(int count) {
  std::string all;
  for (int i = 0; i < count; ++i) all += tag("k" + std::to_string(i));
  return all;
}

struct BucketTags : S3Fixture {
  Answer put(const std::string& tags) {
    return send("PUT /bucket?tagging", {}, "<Tagging><TagSet>" + tags + "</TagSet></Tagging>");
  }
  Answer create(const std::string& name, const std::string& tags) {
    return send("PUT /" + name, {}, "<CreateBucketConfiguration><Tags>" + tags + "</Tags></CreateBucketConfiguration>");
  }
};

TEST_F(BucketTags, HaveTheLimitsOfS3) {
  EXPECT_EQ(put(distinct_tags(49) + tag(repeated("é", 128), repeated("é", 256))).status, 204U);
  EXPECT_EQ(put(distinct_tags(51)).code(), "BadRequest");
  for (const std::string& bad :
       {tag(""), tag(repeated("k", 129)), tag("k", repeated("v", 257)), tag("aws:k"), tag("k") + tag("k"), tag("a!")}) {
    EXPECT_EQ(put(bad).code(), "InvalidTag") << bad;
  }
  EXPECT_EQ(put("<Tag><Key>k</Key></Tag>").code(), "MalformedXML");
  EXPECT_EQ(send("PUT /bucket?tagging").code(), "MalformedXML");
  EXPECT_EQ(send("PUT /missing?tagging").code(), "NoSuchBucket");
  EXPECT_EQ(send("GET /bucket?tagging").elements("Tag").size(), 50U);
  EXPECT_EQ(put("").status, 204U);
  EXPECT_EQ(send("GET /bucket?tagging").code(), "NoSuchTagSet");
}

TEST_F(BucketTags, AreCreatedWithTheBucketOrNotAtAll) {
  EXPECT_EQ(create("other", tag("aws:k")).code(), "InvalidTag");
  authorizer.denies = [](const std::string& asked) { return asked == "s3:TagResource other/"; };
  EXPECT_EQ(create("other", tag("k")).code(), "AccessDenied");
  authorizer.denies = nullptr;
  EXPECT_EQ(send("HEAD /other").status, 404U);
  EXPECT_EQ(create("other", tag("k")).status, 200U);
  EXPECT_EQ(create("other", tag("second")).code(), "BucketAlreadyOwnedByYou");
  EXPECT_EQ(send("GET /other?tagging").elements("Key"), std::vector<std::string>{"k"});
}

TEST_F(BucketTags, NeedFeatureLevel2OnlyToBeStored) {
  metadata.feature_level = 1;
  const std::string cors =
      "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"
      "</CORSConfiguration>";
  for (const Answer& rejected : {put(tag("k")), create("other", tag("k")), send("PUT /bucket?cors", {}, cors)}) {
    EXPECT_EQ(rejected.status, 501U);
    EXPECT_NE(rejected.element("Message").find("firn raise-level"), std::string::npos) << rejected.body;
  }
  for (const std::string setting : {"tagging", "cors"}) {
    EXPECT_EQ(send("GET /bucket?" + setting).status, 404U);
    EXPECT_EQ(send("DELETE /bucket?" + setting).status, 204U);
  }
  EXPECT_EQ(send("HEAD /other").status, 404U);
  EXPECT_EQ(create("other", "").status, 200U);
}

struct OwnershipControls : S3Fixture {};

TEST_F(OwnershipControls, KeepTheirDefaultAfterADeleteOnlyAtFeatureLevel1) {
  metadata.feature_level = 1;
  EXPECT_EQ(send("DELETE /bucket?ownershipControls").status, 204U);
  EXPECT_EQ(send("GET /bucket?ownershipControls").element("ObjectOwnership"), "BucketOwnerEnforced");
  metadata.feature_level = 2;
  EXPECT_EQ(send("DELETE /bucket?ownershipControls").status, 204U);
  EXPECT_EQ(send("GET /bucket?ownershipControls").code(), "OwnershipControlsNotFoundError");
}

const std::string kOrigin = "<AllowedOrigin>https://*.a.test</AllowedOrigin>";
const std::string kGet = "<AllowedMethod>GET</AllowedMethod>";

std::string rule(const std::string& elements) { return "<CORSRule>" + elements + "</CORSRule>"; }

struct Cors : S3Fixture {
  Answer put(const std::string& rules) {
    return send("PUT /bucket?cors", {}, "<CORSConfiguration>" + rules + "</CORSConfiguration>");
  }
  Answer preflight(const std::string& origin, const std::string& method, const std::string& headers = {}) {
    return send(
        "OPTIONS /bucket/k",
        {{"Origin", origin}, {"Access-Control-Request-Method", method}, {"Access-Control-Request-Headers", headers}});
  }
};

TEST_F(Cors, RejectsInvalidConfigurations) {
  const std::string valid = kOrigin + kGet;
  for (const std::string& bad :
       {std::string(), rule(kOrigin), rule(kGet), rule(valid + "<Other/>"), std::string("<Other/>"),
        rule(valid + "<MaxAgeSeconds>x</MaxAgeSeconds>"), rule(valid + "<MaxAgeSeconds>-1</MaxAgeSeconds>")}) {
    EXPECT_EQ(put(bad).code(), "MalformedXML") << bad;
  }
  for (const std::string& bad :
       {rule(valid + "<AllowedMethod>PATCH</AllowedMethod>"), rule(valid + "<AllowedOrigin>*.*</AllowedOrigin>"),
        rule(valid + "<AllowedHeader>**</AllowedHeader>"), rule(valid + "<ExposeHeader>*</ExposeHeader>"),
        rule(valid + "<ID>" + repeated("i", 256) + "</ID>"), repeated(rule(valid), 101)}) {
    EXPECT_EQ(put(bad).code(), "InvalidRequest") << bad;
  }
  EXPECT_EQ(put(rule(valid + repeated(kOrigin, 1500))).code(), "MaxMessageLengthExceeded");
  EXPECT_EQ(send("GET /bucket?cors").code(), "NoSuchCORSConfiguration");
  EXPECT_EQ(put(repeated(rule(valid), 100)).status, 200U);
}

TEST_F(Cors, AppliesTheFirstRuleThatAllowsOriginMethodAndHeaders) {
  ASSERT_EQ(put(rule(kOrigin + kGet + "<MaxAgeSeconds>0</MaxAgeSeconds>") +
                rule(kOrigin + kGet + "<AllowedHeader>X-A-*</AllowedHeader><MaxAgeSeconds>2</MaxAgeSeconds>"))
                .status,
            200U);
  EXPECT_EQ(preflight("https://x.a.test", "GET").header("Access-Control-Max-Age"), "0");
  EXPECT_EQ(preflight("https://x.a.test", "GET", "x-a-1, X-A-2").header("Access-Control-Max-Age"), "2");
  for (const Answer& denied :
       {preflight("https://x.a.test", "PUT"), preflight("http://x.a.test", "GET"), preflight("https://a.test", "GET"),
        preflight("https://x.a.test.b.test", "GET"), preflight("https://x.a.test", "GET", "x-a-1,x-b"),
        preflight("https://x.a.test", "GET", repeated("x-a-1,", 100) + "x-b")}) {
    EXPECT_EQ(denied.code(), "AccessForbidden");
    EXPECT_EQ(denied.header("Access-Control-Allow-Origin"), "");
  }
  EXPECT_EQ(preflight("", "GET").code(), "BadRequest");
  EXPECT_EQ(preflight("https://x.a.test", "").code(), "BadRequest");
}

TEST_F(Cors, DoesNotLetTheEndsOfAPatternOverlap) {
  ASSERT_EQ(put(rule("<AllowedOrigin>ab*ba</AllowedOrigin>" + kGet)).status, 200U);
  EXPECT_EQ(preflight("abba", "GET").status, 200U);
  EXPECT_EQ(preflight("aba", "GET").status, 403U);
}

}  // namespace
}  // namespace firn::test
