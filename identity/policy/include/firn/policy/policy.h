#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

/// AWS's policy language. All functions are pure and thread-safe.
namespace firn::policy {

enum class Kind : std::uint8_t {
  identity,  ///< Also session policies and boundaries. Has no Principal.
  bucket,    ///< Needs a Principal, and resources within the bucket.
  trust,     ///< Needs a Principal, and has no Resource.
};

inline constexpr std::size_t kDocumentBytesMax = 20 << 10;

/// The condition keys of a request. They are computed only when a statement asks.
class Context {
 public:
  virtual ~Context() = default;
  /// Appends the values of a key, which is in lower case up to its first '/'. Appends nothing if it is absent.
  virtual void find(std::string_view key, std::vector<std::string>& values) const = 0;
};

/// The names by which a Principal element can match the caller. All are empty for an anonymous caller.
struct Caller {
  std::string_view account;
  std::string_view arn;       ///< Of the root, the user or the role session.
  std::string_view role_arn;  ///< Of a role session.
  std::string_view canonical_id;
  std::string_view federated;  ///< The ARN of the identity provider.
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
};

enum class Effect : std::uint8_t { none, allow, deny };

struct Verdict {
  Effect effect = Effect::none;
  std::uint32_t statement = 0;  ///< The index of the statement that decided.
  /// Only statements that name the caller's whole account allow it. They delegate to the account's own policies.
  bool by_account = false;
};

class Policy;
using PolicyPtr = std::shared_ptr<const Policy>;

/// A parsed and immutable policy.
class Policy {
 public:
  /// Errc::malformed_policy with AWS's message. `bucket` is that of Kind::bucket.
  static Result<PolicyPtr> parse(std::string_view json, Kind kind, std::string_view bucket = {});
  virtual ~Policy() = default;

  virtual Verdict evaluate(const Question& question) const = 0;
  virtual std::string_view sid(std::uint32_t statement) const = 0;
  /// By the rules of S3's public access block.
  virtual bool is_public() const = 0;
  /// Whether a condition or variable names a key that begins so, such as "s3:existingobjecttag/".
  virtual bool uses_key(std::string_view lower_case_prefix) const = 0;
};

/// MinIO's built-in policies, and AWS's managed policies for S3 and IAM.
struct BuiltIn {
  std::string_view name;
  std::string_view document;
};
std::span<const BuiltIn> built_in_policies();

}  // namespace firn::policy
