#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "firn/events/rules.h"
#include "firn/events/target.h"
#include "redis/resp.h"
#include "sender.h"

namespace firn::events {
namespace {

Rule rule(std::string event, std::string prefix = "", std::string suffix = "") {
  return {.id = event + prefix + suffix,
          .target = "hook",
          .events = {std::move(event)},
          .filters = {{"prefix", std::move(prefix)}, {"Suffix", std::move(suffix)}}};
}

bool selects(const Rule& one, EventType type, std::string_view key) {
  return find_rule({&one, 1}, type, key) != nullptr;
}

bool compatible(const Rule& a, const Rule& b) { return check_rules(std::vector{a, b}).has_value(); }

constexpr const char* kCreated = "s3:ObjectCreated:*";

TEST(Rules, WildcardsSelectTheEventsThatAwsSelects) {
  EXPECT_TRUE(selects(rule(kCreated), EventType::copy, "k"));
  EXPECT_FALSE(selects(rule(kCreated), EventType::retention_put, "k"));
  EXPECT_FALSE(selects(rule("s3:ObjectRemoved:*"), EventType::expired, "k"));
  EXPECT_FALSE(is_supported_event(""));
  EXPECT_FALSE(is_supported_event("s3:*"));
}

TEST(Rules, AFilterIsLiteralOrUrlEncoded) {
  EXPECT_TRUE(selects(rule(kCreated, "day=1/", ".csv"), EventType::put, "day=1/a.csv"));
  EXPECT_TRUE(selects(rule(kCreated, "day%3D1/a+b", "%3d"), EventType::put, "day=1/a b="));
  EXPECT_TRUE(selects(rule(kCreated, "100%", "%4"), EventType::put, "100%4"));
  EXPECT_FALSE(selects(rule(kCreated, "day=1/", ".csv"), EventType::put, "day=1/a.json"));
  EXPECT_FALSE(selects(rule(kCreated, "*"), EventType::put, "a"));
}

TEST(Rules, OverlapIfOneEventCouldReachATargetTwice) {
  EXPECT_FALSE(compatible(rule(kCreated, "a/"), rule("s3:ObjectCreated:Put", "a/b/")));
  EXPECT_FALSE(compatible(rule(kCreated, "a/"), rule(kCreated, "", ".csv")));
  EXPECT_FALSE(compatible(rule(kCreated, "a="), rule(kCreated, "a%3D1")));
  EXPECT_TRUE(compatible(rule(kCreated, "a/"), rule(kCreated, "b/")));
  EXPECT_TRUE(compatible(rule(kCreated, "a/", ".csv"), rule(kCreated, "a/", ".json")));
  EXPECT_TRUE(compatible(rule(kCreated), rule("s3:ObjectRemoved:*")));
  Rule other = rule(kCreated, "a/");
  other.target = "bus";
  EXPECT_TRUE(compatible(rule(kCreated), other));
}

TEST(Arn, HasFirnsFormOrMinios) {
  EXPECT_EQ(parse_arn(format_arn("bus", Target::Type::kafka)).value().type, "kafka");
  EXPECT_EQ(parse_arn("arn:minio:sqs:us-east-1:_:webhook").value().name, "_");
  for (const char* text : {"", "arn:firn:sqs::a", "arn:firn:s3::a:webhook", "arn:firn:sqs::a/b:webhook"}) {
    EXPECT_FALSE(parse_arn(text)) << text;
  }
}

Target kafka(std::string brokers) { return {.type = Target::Type::kafka, .brokers = std::move(brokers), .topic = "t"}; }

Target redis(std::string address) {
  return {.type = Target::Type::redis, .address = std::move(address), .key = "k", .format = "access"};
}

// check_target is pure: nothing here opens a connection.
TEST(TargetChecks, RejectLinkLocalAddresses) {
  for (const std::string host : {"169.254.0.1", "[fe80::1]", "[::ffff:169.254.0.1]", "0.0.0.0"}) {
    EXPECT_FALSE(check_target({.url = "http://" + host + "/"})) << host;
    EXPECT_FALSE(check_target(kafka("127.0.0.1:9092," + host + ":9092"))) << host;
    EXPECT_FALSE(check_target(redis(host + ":6379"))) << host;
  }
  EXPECT_TRUE(check_target({.url = "https://10.0.0.1/"}));
  EXPECT_TRUE(check_target(kafka("kafka-0.example:9092,[::1]:9092")));
  EXPECT_TRUE(check_target(redis("[::1]:6379")));
}

TEST(TargetChecks, RejectMalformedSettings) {
  for (const char* brokers : {"", "a", "a:0", "a:1,", "ssl://a:1", "a:1 b:1", "[::1]"}) {
    EXPECT_FALSE(check_target(kafka(brokers))) << brokers;
  }
  EXPECT_FALSE(check_target({.url = "http://a/", .secret = "token\r\nHost: b"}));
  EXPECT_FALSE(check_target({.url = "http://a/", .ca_pem = "unused"}));
  Target sasl = kafka("a:1");
  sasl.sasl = "plain";
  EXPECT_FALSE(check_target(sasl));
}

TEST(TargetChecks, RejectIncompleteRedisSettings) {
  for (const char* address : {"", "a", "a:1,b:1", "redis://a:1", "user:password@a:1"}) {
    EXPECT_FALSE(check_target(redis(address))) << address;
  }
  for (const auto& [member, value] : {std::pair{&Target::key, ""},
                                      {&Target::key, "a\n"},
                                      {&Target::format, "list"},
                                      {&Target::user, "firn"},
                                      {&Target::ca_pem, "unused"},
                                      {&Target::topic, "t"}}) {
    Target target = redis("a:1");
    target.*member = value;
    EXPECT_FALSE(check_target(target)) << value;
  }
}

TEST(RedisReplies, MayArriveInPieces) {
  RedisReplyParser parser;
  ASSERT_TRUE(parser.feed(":1\r\n-OOM \x1b"));
  EXPECT_EQ(parser.next().value().value().kind, RedisReply::Kind::integer);
  EXPECT_FALSE(parser.next().value());
  ASSERT_TRUE(parser.feed("full\r\n"));
  const RedisReply reply = parser.next().value().value();
  EXPECT_EQ(reply.kind, RedisReply::Kind::error);
  EXPECT_EQ(reply.text, "OOM ?full");
}

TEST(RedisReplies, OfOtherKindsAreErrorsAndAnArrayIsNotAwaited) {
  for (const char* text : {"*1000\r\n", "$2\r\nOK\r\n", "$-1\r\n", ":x\r\n", "HTTP/1.1 400 Bad Request\r\n"}) {
    RedisReplyParser parser;
    ASSERT_TRUE(parser.feed(text));
    EXPECT_FALSE(parser.next()) << text;
  }
}

TEST(RedisReplies, AreLimitedOneByOne) {
  RedisReplyParser parser;
  const std::string half = '+' + std::string(RedisReplyParser::kPendingBytesMax / 2, 'a');
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(parser.feed(half + "\r\n"));
    ASSERT_TRUE(parser.next().value());
  }
  ASSERT_TRUE(parser.feed(half));
  EXPECT_FALSE(parser.feed(half));
}

}  // namespace
}  // namespace firn::events
