#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>
#include <cstdlib>
#include <iostream>
#include <random>

#include "firn/identity/decision.h"
#include "reference.h"

// FIRN_POLICY_CASES sets the least number of policies and of requests, and FIRN_TEST_SEED the seed.
namespace firn::policy {
namespace {

namespace json = boost::json;
using identity::Decision;
using reference::Outcome;
using reference::Request;
using Texts = std::vector<std::string>;
using Who = Request::Who;

const Texts kAccounts = {"000000000000", "111111111111"};
const Texts kActions = {"s3:GetObject",  "s3:GetObject",       "S3:getOBJECT",    "s3:PutObject",  "s3:DeleteObject",
                        "s3:ListBucket", "s3:PutBucketPolicy", "s3:GetObjectAcl", "firn:GetStatus"};
const Texts kActionPatterns = {"*",           "s3:*",       "s3:*",         "s3:GetObject",
                               "s3:get*",     "s3:*Object", "s3:?etObj*",   "S3:PUTOBJECT",
                               "s3:*Bucket*", "s3tables:*", "s3tables:Get*"};
const Texts kPieces = {"a", "a", "b", "A", "/", "/", "é", "*", "?", ":", "a/"};
const Texts kPatternPieces = {
    "a", "a/", "b", "/", "é", "*", "*", "*", "?", ":", "${*}", "${?}", "${$}", "${x:Name}", "${x:name, 'a'}"};

/// Operators that share their keys and values.
struct Family {
  Texts operators, keys, values;
};
const std::vector<Family> kFamilies = {
    {{"StringEquals", "StringNotEquals", "StringLike", "StringNotLike", "StringEqualsIgnoreCase",
      "StringNotEqualsIgnoreCase"},
     {"x:name", "s3:prefix"},
     {}},
    {{"NumericEquals", "NumericNotEquals", "NumericLessThan", "NumericLessThanEquals", "NumericGreaterThan",
      "NumericGreaterThanEquals"},
     {"x:number"},
     {"-1", "0", "2", "2.0", "2.5", "10"}},
    {{"DateEquals", "DateNotEquals", "DateLessThan", "DateLessThanEquals", "DateGreaterThan", "DateGreaterThanEquals"},
     {"x:date"},
     {"2024-02-29T23:00:00Z", "2024-03-01T01:00:00+02:00", "2024-02-29T23:00:00-00:30", "1709247600", "1709247599"}},
    {{"IpAddress", "NotIpAddress"},
     {"x:address"},
     {"10.0.0.1", "10.0.1.129", "11.0.0.1", "2001:db8::1", "a00::1", "10.0.0.0/8", "10.0.1.128/25", "10.0.0.0/7",
      "0.0.0.0/0", "2001:db8::/33"}},
    {{"ArnEquals", "ArnLike", "ArnNotEquals", "ArnNotLike"},
     {"x:arn"},
     {"arn:aws:iam::1:user/a", "arn:aws:iam::2:x:1:user/a", "arn:aws:iam::*:user/?", "arn:*:*:*:1:*", "arn:aws:*",
      "*"}},
    {{"Bool"}, {"x:flag"}, {"true", "false", "True"}},
    {{"BinaryEquals"}, {"x:bytes"}, {"YQ==", "Yg=="}},
    {{"Null"}, {"x:name", "x:flag"}, {"true", "false"}},
};

std::uint64_t from_environment(const char* name, std::uint64_t otherwise) {
  const char* given = std::getenv(name);
  return given ? std::strtoull(given, nullptr, 10) : otherwise;
}

/// A caller and a bucket with random policies, in the forms of both evaluators.
class World {
 public:
  explicit World(std::mt19937_64& random) : random_(random) {
    request.who = pick<Who>({Who::anonymous, Who::server_root, Who::account_root, Who::user, Who::user, Who::role});
    request.owner = pick(kAccounts);
    if (!one_in(4)) bucket_policy_ = add_policy(Kind::bucket, request.bucket_policy.emplace());
    if (request.who != Who::anonymous) add_caller();
  }

  void next_request() {
    request.action = pick(kActions);
    request.resource = one_in(8) ? "arn:aws:s3:::other" : "arn:aws:s3:::lake";
    if (request.action.find("Bucket") == std::string::npos) {
      request.resource += (one_in(2) ? "/a/" : "/") + join(kPieces, 3);
    }
    request.acl_account = one_in(8);
    request.acl_public = one_in(12);
    request.policy_only_denies = one_in(12);
    request.keys.clear();
    for (const Family& family : kFamilies) {
      for (std::size_t count = pick<std::size_t>({0, 1, 1, 2}); count > 0; --count) {
        const std::string value = family.values.empty() || one_in(10) ? join(kPieces, 2) : pick(family.values);
        if (family.keys[0] != "x:address" || value.find('/') == value.npos)
          request.keys.emplace(pick(family.keys), value);
      }
    }
  }

  Decision decide(const std::string& resource, bool any_below = false, bool all_below = false) const {
    const reference::KeysContext context(request.keys);
    const identity::Target target{request.owner,       bucket_policy_.get(), false,
                                  request.acl_account, request.acl_public,   request.policy_only_denies};
    return identity::decide(request.who == Who::anonymous ? nullptr : &principal_,
                            {request.action, resource, context, {}, any_below, all_below}, target);
  }

  std::string describe() const {
    return request.arn + " " + request.action + " " + request.resource + " of " + request.owner + " " +
           testing::PrintToString(request.keys) + "\n" + documents_;
  }

  std::string join(const Texts& pieces, std::size_t most) {
    std::string text;
    for (std::size_t count = random_() % (most + 1); count > 0; --count) text += pick(pieces);
    return text;
  }

  Request request;
  std::size_t policies = 0;

 private:
  bool one_in(unsigned count) { return random_() % count == 0; }
  template <class T>
  T pick(const std::vector<T>& choices) {
    return choices[random_() % choices.size()];
  }
  template <class Make>
  json::value some(Make make) {
    if (one_in(2)) return json::value(make());
    json::array values;
    for (std::size_t count = 1 + random_() % 3; count > 0; --count) values.emplace_back(make());
    return values;
  }

  void add_caller() {
    using identity::Subject;
    const bool root = request.who == Who::server_root || request.who == Who::account_root;
    principal_.subject = request.who == Who::user ? Subject::user : Subject::role;
    if (root) principal_.subject = request.who == Who::server_root ? Subject::server_root : Subject::account_root;
    principal_.account = request.account = request.who == Who::server_root ? kAccounts[0] : pick(kAccounts);
    principal_.canonical_id = request.canonical_id = "c" + request.account;
    request.arn = "arn:aws:iam::" + request.account + (root ? ":root" : ":user/u");
    if (request.who == Who::role) {
      request.arn = "arn:aws:sts::" + request.account + ":assumed-role/r/s";
      principal_.role_arn = request.role_arn = "arn:aws:iam::" + request.account + ":role/r";
    }
    principal_.arn = request.arn;
    if (!root) principal_.policies = add_policies(request.policies);
    while (one_in(3)) principal_.limits.push_back(add_policies(request.limits.emplace_back()));
    if (!one_in(6)) return;
    request.table = {"lake", "a/", "arn:aws:s3tables:::bucket/lake/table/db/t", one_in(2)};
    principal_.session.table = {"lake", "a/", request.table->arn, request.table->write};
  }

  std::vector<identity::NamedPolicy> add_policies(std::vector<json::value>& documents) {
    std::vector<identity::NamedPolicy> named;
    for (std::size_t count = pick<std::size_t>({0, 1, 1, 2, 2}); count > 0; --count) {
      named.push_back({"random", add_policy(Kind::identity, documents.emplace_back())});
    }
    return named;
  }

  PolicyPtr add_policy(Kind kind, json::value& document) {
    json::array statements;
    for (std::size_t count = 1 + random_() % 4; count > 0; --count) statements.push_back(statement(kind));
    document = json::object{{"Version", one_in(6) ? "2008-10-17" : "2012-10-17"}, {"Statement", statements}};
    const std::string text = json::serialize(document);
    documents_ += text + "\n";
    ++policies;
    const Result<PolicyPtr> parsed = Policy::parse(text, kind, "lake");
    EXPECT_TRUE(parsed) << parsed.error().message << ": " << text;
    return parsed.value_or(nullptr);
  }

  std::string resource_pattern() {
    if (one_in(3)) return pick<std::string>({"*", "arn:aws:s3:::lake", "arn:aws:s3tables:::bucket/lake/table/db/*"});
    const std::string head = one_in(5) ? "arn:*:s?:*:*:" : "arn:aws:s3:::";
    return head + pick<std::string>({"lake/", "lake/", "lake/a/", "l*", "*"}) + join(kPatternPieces, 3);
  }

  std::string principal_name() {
    const std::string account = pick(kAccounts), iam = "arn:aws:iam::" + account;
    return pick<std::string>({"*", account, iam + ":root", iam + ":user/u", iam + ":user/v", iam + ":role/r",
                              "arn:aws:sts::" + account + ":assumed-role/r/s"});
  }

  json::object statement(Kind kind) {
    const bool denies = one_in(4);
    json::object made{{"Effect", denies ? "Deny" : "Allow"}};
    made[one_in(6) ? "NotAction" : "Action"] = some([&] { return pick(kActionPatterns); });
    made[one_in(6) ? "NotResource" : "Resource"] = some([&] { return resource_pattern(); });
    if (kind == Kind::bucket) {
      json::object names;
      names["AWS"] = some([&] { return principal_name(); });
      if (one_in(5)) names["CanonicalUser"] = "c" + pick(kAccounts);
      made[denies && one_in(3) ? "NotPrincipal" : "Principal"] = one_in(5) ? json::value("*") : json::value(names);
    }
    json::object conditions;
    while (one_in(2)) add_condition(conditions);
    if (!conditions.empty()) made["Condition"] = conditions;
    return made;
  }

  void add_condition(json::object& conditions) {
    const Family& family = kFamilies[one_in(3) ? 0 : random_() % kFamilies.size()];
    std::string name = pick(family.operators), key = pick(family.keys);
    if (name != "Null") {
      name = pick<std::string>({"", "", "ForAnyValue:", "ForAllValues:"}) + name + (one_in(4) ? "IfExists" : "");
    }
    if (one_in(4)) key[0] = static_cast<char>(std::toupper(key[0]));
    if (!conditions.contains(name)) conditions[name] = json::object();
    conditions[name].as_object()[key] =
        some([&] { return family.values.empty() ? join(kPatternPieces, 2) : pick(family.values); });
  }

  std::mt19937_64& random_;
  identity::Principal principal_;
  PolicyPtr bucket_policy_;
  std::string documents_;
};

Outcome outcome_of(const Decision& decision) {
  if (decision.allowed) return Outcome::allowed;
  return decision.reason == Decision::Reason::explicit_deny ? Outcome::denied_explicitly : Outcome::denied;
}

TEST(RandomPolicies, DecideAsTheReferenceEvaluatorDoes) {
  const std::uint64_t cases = from_environment("FIRN_POLICY_CASES", 20'000);
  std::mt19937_64 random(from_environment("FIRN_TEST_SEED", 1));
  std::map<Outcome, std::uint64_t> outcomes;
  std::uint64_t policies = 0, requests = 0;
  while (policies < cases || requests < cases) {
    World world(random);
    policies += world.policies;
    for (int i = 0; i < 3; ++i, ++requests) {
      world.next_request();
      const Outcome expected = reference::decide(world.request);
      ASSERT_EQ(outcome_of(world.decide(world.request.resource)), expected) << world.describe();
      ++outcomes[expected];
    }
  }
  for (const Outcome outcome : {Outcome::allowed, Outcome::denied_explicitly, Outcome::denied}) {
    EXPECT_GT(outcomes[outcome], requests / 20);
  }
  std::cout << policies << " policies, " << requests << " requests, " << outcomes[Outcome::allowed] << " allowed, "
            << outcomes[Outcome::denied_explicitly] << " denied explicitly\n";
}

TEST(RandomPolicies, DecisionsOnAPrefixBoundThoseOnItsKeys) {
  std::mt19937_64 random(from_environment("FIRN_TEST_SEED", 1));
  int all_allowed = 0, none_allowed = 0;
  for (int i = 0; i < 5000; ++i) {
    World world(random);
    world.next_request();
    world.request.action = "s3:GetObject";
    const std::string prefix = "arn:aws:s3:::lake/" + world.join(kPieces, 2);
    const bool some = world.decide(prefix, true).allowed, all = world.decide(prefix, false, true).allowed;
    all_allowed += all;
    none_allowed += !some;
    for (int key = 0; key < 10; ++key) {
      world.request.resource = prefix + world.join(kPieces, 3);
      const bool allowed = world.decide(world.request.resource).allowed;
      ASSERT_TRUE(allowed ? some : !all) << prefix << " " << world.describe();
    }
  }
  EXPECT_GT(all_allowed, 500);
  EXPECT_GT(none_allowed, 500);
}

}  // namespace
}  // namespace firn::policy
