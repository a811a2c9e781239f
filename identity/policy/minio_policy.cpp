// Asks a policy the questions that MinIO would ask. docs/policies.md lists the rules.
#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "compiled_policy.h"
#include "firn/base/ascii.h"
#include "firn/policy/minio_actions.h"

namespace firn::policy {
namespace {

constexpr std::string_view kBucketsArn = "arn:aws:s3:::";

/// An action of AWS for which MinIO checks another one. A Deny that lists AWS's name denies too.
struct Translation {
  enum class Own : std::uint8_t {
    denies_if_listed,
    denies,            ///< Also by NotAction.
    allows_if_listed,  ///< MinIO does not have the action, and checks the other one on the bucket.
    allows,
  };
  std::string_view aws, minio;
  Own own = Own::denies_if_listed;
};
using Own = Translation::Own;
constexpr auto kTranslations = std::to_array<Translation>({
    {"s3:GetObjectVersion", "s3:GetObject"},
    {"s3:GetObjectVersionTagging", "s3:GetObjectTagging"},
    {"s3:PutObjectVersionTagging", "s3:PutObjectTagging"},
    {"s3:DeleteObjectVersionTagging", "s3:DeleteObjectTagging"},
    {"s3:DeleteObjectVersion", "s3:DeleteObject", Own::denies},
    {"s3:ListBucketVersions", "s3:ListBucket", Own::allows},
    {"s3:GetBucketAcl", "s3:GetBucketPolicy", Own::allows_if_listed},
    {"s3:GetObjectAcl", "s3:GetBucketPolicy", Own::allows_if_listed},
    {"s3:GetObjectVersionAcl", "s3:GetBucketPolicy", Own::allows_if_listed},
    {"s3:PutBucketAcl", "s3:PutBucketPolicy", Own::allows_if_listed},
    {"s3:PutObjectAcl", "s3:PutBucketPolicy", Own::allows_if_listed},
    {"s3:PutObjectVersionAcl", "s3:PutBucketPolicy", Own::allows_if_listed},
    {"s3:PutBucketOwnershipControls", "s3:PutBucketPolicy", Own::allows_if_listed},
    {"s3:PutBucketPublicAccessBlock", "s3:PutBucketPolicy", Own::allows_if_listed},
    {"s3:ListTagsForResource", "s3:GetBucketTagging", Own::allows_if_listed},
    {"s3:TagResource", "s3:PutBucketTagging", Own::allows_if_listed},
    {"s3:UntagResource", "s3:PutBucketTagging", Own::allows_if_listed},
});

const Translation* translation_of(std::string_view action) {
  const auto* const row = std::ranges::find_if(
      kTranslations, [&](const Translation& each) { return equal_ignoring_case(each.aws, action); });
  return row == kTranslations.end() ? nullptr : row;
}

/// The keys that MinIO fills from another source: the first that has a value. Those that begin with "minio:" exist
/// only for this dialect.
constexpr auto kKeySources = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"aws:userid", "ldap:user"},
    {"aws:userid", "aws:username"},
    {"ldap:username", "ldap:username"},
    {"ldap:username", "aws:username"},
    {"aws:groups", "jwt:groups"},
    {"aws:groups", "ldap:groups"},
    {"aws:principaltype", "minio:principaltype"},
    {"sts:durationseconds", "minio:durationseconds"},
});
/// On MinIO these have an empty value where AWS has none.
constexpr auto kKeysAlwaysPresent = std::to_array<std::string_view>(
    {"aws:referer", "aws:useragent", "aws:username", "s3:versionid", "s3:authtype", "s3:signatureversion"});

constexpr std::string_view kExistingTag = "s3:existingobjecttag/", kRequestTag = "s3:requestobjecttag/";

/// MinIO fills both kinds of tag key from one source: the request in a write, and otherwise the object.
std::string_view tag_source_of(std::string_view action) {
  if (action == "s3:PutObject" || action == "s3:PutObjectTagging") return kRequestTag;
  const bool reads_tags =
      action == "s3:GetObject" || action == "s3:GetObjectTagging" || action == "s3:DeleteObjectTagging";
  return reads_tags ? kExistingTag : std::string_view();
}

bool is_copy(const Context& context) {
  std::vector<std::string> operation;
  context.find("firn:operation", operation);
  return !operation.empty() && (operation.front() == "CopyObject" || operation.front() == "UploadPartCopy");
}

class MinioContext final : public Context {
 public:
  /// An empty `tag_source` leaves the tag keys as they are.
  MinioContext(const Context& keys, std::string_view tag_source) : keys_(keys), tag_source_(tag_source) {}

  void find(std::string_view key, std::vector<std::string>& values) const override {
    const std::size_t before = values.size();
    if (!tag_source_.empty() && (key.starts_with(kExistingTag) || key.starts_with(kRequestTag))) {
      keys_.find(std::string(tag_source_).append(key.substr(key.find('/') + 1)), values);
      return;
    }
    for (const auto& [name, source] : kKeySources) {
      if (name == key && values.size() == before) keys_.find(source, values);
    }
    if (values.size() == before) keys_.find(key, values);
    if (values.size() == before && std::ranges::count(kKeysAlwaysPresent, key) > 0) values.emplace_back();
  }

 private:
  const Context& keys_;
  std::string_view tag_source_;
};

class MinioPolicy final : public CompiledPolicy {
 public:
  using CompiledPolicy::CompiledPolicy;

  Verdict evaluate(const Question& asked) const override {
    const Translation* const row = translation_of(asked.action);
    if (!asked.minio_action.empty()) return ask(asked, asked.minio_action, Naming::any);
    if (row == nullptr) return ask(asked, asked.action, Naming::any);

    Question translated = asked;
    if (row->own == Own::allows_if_listed) {
      translated.resource = asked.resource.substr(0, asked.resource.find('/'));
      translated.any_below = translated.all_below = false;
    }
    const Verdict verdict = ask(translated, row->minio, Naming::any);
    if (verdict.effect == Effect::deny) return verdict;
    const bool if_listed = row->own == Own::denies_if_listed || row->own == Own::allows_if_listed;
    const Verdict own = ask(asked, row->aws, if_listed ? Naming::deliberate : Naming::any);
    const bool may_allow = row->own >= Own::allows_if_listed && verdict.effect == Effect::none;
    return own.effect == Effect::deny || may_allow ? own : verdict;
  }

 private:
  /// MinIO does not see the tags of a copy's source. They can deny the copy here, but not allow it.
  Verdict ask(const Question& asked, std::string_view action, Naming naming) const {
    const Verdict verdict = ask_with(asked, action, naming, tag_source_of(action));
    if (verdict.effect == Effect::deny || action != "s3:GetObject") return verdict;
    if (!(uses_key(kExistingTag) || uses_key(kRequestTag)) || !is_copy(asked.context)) return verdict;
    const Verdict unseen = ask_with(asked, action, naming, kRequestTag);
    return unseen.effect == Effect::allow ? verdict : unseen;
  }

  /// MinIO names a bucket "BUCKET/", except in its own policy, and the whole server "/".
  Verdict ask_with(const Question& asked, std::string_view action, Naming naming, std::string_view tag_source) const {
    const MinioContext context(asked.context, tag_source);
    Question question = asked.with(context);
    question.action = action;
    const bool is_bucket = asked.resource.starts_with(kBucketsArn) && asked.resource.find('/') == std::string::npos;
    std::string resource;
    if (starts_with_ignoring_case(action, "admin:") || asked.resource == "arn:aws:s3:::*") {
      question.resource = "arn:aws:s3:::/";
    } else if (is_bucket && kind() == Kind::identity) {
      resource = std::string(asked.resource) + '/';
      question.resource = resource;
    }
    return evaluate_by(question, naming);
  }
};

}  // namespace

std::optional<MinioCheck> minio_check_for(std::string_view action) {
  const Translation* const row = translation_of(action);
  if (row == nullptr) return std::nullopt;
  return MinioCheck{row->minio, row->own == Own::allows_if_listed};
}

PolicyPtr make_minio_policy(Statements statements, Kind kind) {
  return std::make_shared<const MinioPolicy>(std::move(statements), kind);
}

}  // namespace firn::policy
