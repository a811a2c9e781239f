#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

/// The policy language of AWS and MinIO. All functions are pure and thread-safe.
namespace firn::policy {

enum class Kind : std::uint8_t {
  identity,  ///< Also session policies and boundaries. Has no Principal.
  bucket,    ///< Needs a Principal, and resources within the bucket.
  trust,     ///< Needs a Principal, and has no Resource.
};

inline constexpr std::size_t kDocumentBytesMax = 20 << 10;

/// The system whose rules decide a policy.
enum class Dialect : std::uint8_t { aws, minio };
/// The element Id of a document in MinIO's dialect. The mark travels with the document through every release and site.
inline constexpr std::string_view kMinioPolicyId = "firn:minio";
/// The element Id of a document that may allow "firn:" actions on single buckets and tables. Such an Allow gave nothing
/// in release 0.3.0, and so gives nothing without the mark.
inline constexpr std::string_view kResourcePolicyId = "firn:resources";

/// Limits the matching for one request. A step takes one or two nanoseconds. Threads: one at a time.
class Budget {
 public:
  /// Before each decision, so that a request with many keys can have ordinary decisions for all of them.
  void renew() { steps_ = std::min(std::max<std::int64_t>(steps_, 0) + kStepsPerDecision, kStepsMax); }
  /// Returns whether the budget covered them.
  bool spend(std::size_t steps) { return (steps_ -= static_cast<std::int64_t>(steps)) >= 0; }
  bool is_spent() const { return steps_ < 0; }

 private:
  static constexpr std::int64_t kStepsMax = 2'000'000, kStepsPerDecision = 50'000;
  std::int64_t steps_ = kStepsMax;
};

/// The condition keys of a request. They are computed only when a statement asks.
class Context {
 public:
  virtual ~Context() = default;
  /// Appends the values of a key, which is in lower case up to its first '/'. Appends nothing if it is absent.
  virtual void find(std::string_view key, std::vector<std::string>& values) const = 0;
  /// The same for a key that ends with the name of a tag, in any letter case.
  virtual void find_any_case(std::string_view key, std::vector<std::string>& values) const { find(key, values); }
};

/// The names by which a Principal element can match the caller. All are empty for an anonymous caller.
struct Caller {
  std::string_view account;
  std::string_view arn;       ///< The ARN of the root, the user or the role session.
  std::string_view role_arn;  ///< Set for a role session.
  std::string_view canonical_id;
  std::string_view federated;  ///< The ARN of the identity provider.
};

/// Another name of the right in question. A Deny of it denies, and a NotAction that lists it allows nothing.
struct OtherName {
  std::string_view action, resource;
  /// Only this prefix of the resource is known, and none of its condition keys. Any Deny that might match applies.
  bool is_prefix = false;
};

struct Question {
  std::string_view action;    ///< In any letter case.
  std::string_view resource;  ///< An ARN, or "*" for an action without a resource.
  const Context& context;
  Caller caller = {};
  /// `resource` is a prefix. Allow if some resource below it may be allowed, and deny only if all are denied.
  bool any_below = false;
  /// `resource` is a prefix. Allow only if all resources below it are allowed, and deny if some may be denied.
  bool all_below = false;
  /// The question is about any request of the caller. Conditions on the request hold for an Allow, and not for a Deny.
  bool any_request = false;
  std::span<const OtherName> other_names = {};
  /// The action that MinIO checks in place of this one, if that depends on the request.
  std::string_view minio_action = {};
  Budget* budget = nullptr;  ///< Null: each policy has its own.

  Question with(const Context& other) const {
    return {action, resource, other, caller, any_below, all_below, any_request, other_names, minio_action, budget};
  }
};

enum class Effect : std::uint8_t { none, allow, deny };

struct Verdict {
  Effect effect = Effect::none;
  std::uint32_t statement = 0;  ///< The index of the statement that decided.
  /// Only statements that name the caller's whole account allow it. They delegate to the account's own policies.
  bool by_account = false;
  bool is_over_budget = false;  ///< The effect is then `deny`.
};

class Policy;
using PolicyPtr = std::shared_ptr<const Policy>;

/// A parsed and immutable policy.
class Policy {
 public:
  /// Errc::malformed_policy with AWS's message, the cause and the place. `bucket` is that of Kind::bucket.
  static Result<PolicyPtr> parse(std::string_view json, Kind kind, std::string_view bucket = {});
  virtual ~Policy() = default;

  virtual Verdict evaluate(const Question& question) const = 0;
  /// Asks only the Deny statements that name an action, a resource or a condition key of "s3tables". A Deny of
  /// everything outside a bucket is not meant to hide the tables' files in that bucket.
  virtual Verdict evaluate_table_denies(const Question& question) const = 0;
  virtual bool has_table_denies() const = 0;
  virtual bool has_resource_mark() const = 0;
  virtual Dialect dialect() const = 0;
  virtual std::string_view sid(std::uint32_t statement) const = 0;
  /// By the rules of S3's public access block.
  virtual bool is_public() const = 0;
  /// Whether a condition or variable names a key that begins so, such as "s3:existingobjecttag/".
  virtual bool uses_key(std::string_view lower_case_prefix) const = 0;
};

struct MinioDocument {
  std::string document;
  std::vector<std::string> warnings;  ///< The elements that were left out.
};
/// Reads a document as leniently as MinIO does. Returns it in AWS's grammar, marked as MinIO's. Errc::malformed_policy.
Result<MinioDocument> from_minio(std::string_view json, Kind kind, std::string_view bucket = {});

struct Review {
  std::vector<std::string> warnings;  ///< One sentence for each part that can never apply, at most 20.
  /// The index of a statement whose S3 actions all miss its resources, which S3 rejects in a bucket policy.
  std::optional<std::size_t> void_statement;
  bool has_unknown_sts_action = false;  ///< IAM rejects that in a trust policy.
};
/// Finds likely mistakes in a valid document. Finds none in an invalid one.
Review review(std::string_view json, Kind kind, std::string_view bucket = {});

/// MinIO's built-in policies, and AWS's managed policies for S3 and IAM.
struct BuiltIn {
  std::string_view name;
  std::string_view document;
};
std::span<const BuiltIn> built_in_policies();

}  // namespace firn::policy
