#include "writer/target_bucket.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "firn/base/try.h"
#include "firn/gateway/documents.h"
#include "firn/hash/checksum.h"
#include "firn/import/report.h"

namespace firn::bucket_backup {
namespace {

constexpr std::string_view kRuleId = "firn-backup";
constexpr std::size_t kRuleIdBytesMax = 64;

/// Engines and restores cannot read these classes without a request that takes hours.
bool archives(const lifecycle::Transition& transition) {
  return transition.tier == "GLACIER" || transition.tier == "DEEP_ARCHIVE";
}

/// Empty if the rule is harmless.
std::string harm_of(const lifecycle::Rule& rule, std::uint32_t keep_days) {
  if (rule.expiration_days || rule.expiration_date_ms) return "expires current objects";
  if (std::ranges::any_of(rule.transitions, archives) || std::ranges::any_of(rule.noncurrent_transitions, archives)) {
    return "archives objects";
  }
  if (rule.noncurrent_expiration_days.value_or(keep_days) >= keep_days) return {};
  return fmt::format("expires old versions before {} days", keep_days);
}

bool covers_bucket(const lifecycle::Filter& filter) {
  return filter.prefix.value_or("").empty() && filter.tags.empty() && !filter.size_above && !filter.size_below;
}

Task<> put_setting(push::Destination& destination, const char* subresource, std::string xml) {
  push::Call call{.method = "PUT", .body = std::move(xml)};
  call.query.emplace_back(subresource, "");
  CO_TRY(co_await destination.send(std::move(call)));
  co_return Unit{};
}

}  // namespace

Expiry judge_expiry(std::string_view xml, std::uint32_t keep_days) {
  const auto documents = importing::split_lifecycle(importing::in_aws_form(std::string(xml)));
  if (!documents) return {.problem = "its lifecycle configuration cannot be read"};
  Expiry expiry{.problem = "no lifecycle rule expires its old versions, so it grows for ever"};
  expiry.is_replaceable = std::ranges::all_of(*documents, [](const auto& each) { return each.id == kRuleId; });
  for (const importing::RuleDocument& document : *documents) {
    const auto parsed = gateway::documents::lifecycle_rules(document.xml);
    const bool is_known = parsed && parsed->rules.size() == 1;
    if (is_known && !parsed->rules.front().enabled) continue;
    const std::string harm =
        is_known ? harm_of(parsed->rules.front(), keep_days) : "has actions that Firn does not know";
    if (!harm.empty()) {
      return {Expiry::State::too_soon,
              fmt::format("its lifecycle rule \"{}\" {}", document.id.substr(0, kRuleIdBytesMax), harm),
              expiry.is_replaceable};
    }
    const lifecycle::Rule& rule = parsed->rules.front();
    if (!rule.noncurrent_expiration_days || !covers_bucket(rule.filter)) continue;
    expiry.state = Expiry::State::right;
    expiry.problem.clear();
    expiry.is_replaceable = expiry.is_replaceable && rule.noncurrent_expiration_days != keep_days;
  }
  return expiry;
}

Task<Expiry> read_expiry(push::Destination& destination, std::uint32_t keep_days) {
  outbound::S3Client& s3 = destination.s3();
  const outbound::Request request = s3.sign("GET", {}, {{"lifecycle", ""}}, {});
  CO_TRY_LET(const outbound::Response response, co_await s3.http().send(request));
  if (response.status == 200) co_return judge_expiry(response.body, keep_days);
  if (response.status == 404) co_return judge_expiry("<LifecycleConfiguration/>", keep_days);
  const Error failure = s3.rejection(response);
  if (failure.code == Errc::io_error) co_return failure;
  co_return Expiry{.problem = "its lifecycle rules cannot be read: " + importing::describe(failure).substr(0, 200)};
}

Task<> set_expiry(push::Destination& destination, std::uint32_t keep_days) {
  return put_setting(
      destination, "lifecycle",
      fmt::format("<LifecycleConfiguration><Rule><ID>{}</ID><Filter><Prefix></Prefix></Filter><Status>Enabled</Status>"
                  "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"
                  "<NoncurrentVersionExpiration><NoncurrentDays>{}</NoncurrentDays></NoncurrentVersionExpiration>"
                  "<AbortIncompleteMultipartUpload><DaysAfterInitiation>7</DaysAfterInitiation>"
                  "</AbortIncompleteMultipartUpload></Rule></LifecycleConfiguration>",
                  kRuleId, keep_days));
}

Task<> enable_versioning(push::Destination& destination) {
  return put_setting(destination, "versioning",
                     "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
}

Task<std::optional<CurrentRoot>> read_current_root(Archive& archive) {
  const std::string key(kRootKey);
  std::optional<CurrentRoot> current;
  CO_TRY_LET(const auto found, co_await archive.find(key, std::string()));
  if (!found || found->size_bytes > kRootBytesMax) co_return current;
  CO_TRY_LET(const std::string bytes, co_await archive.read(key, found->id, kRootBytesMax));
  if (auto root = decode_root(bytes)) {
    current = {{key, found->id, bytes.size(), xxh3(as_bytes(bytes))}, *std::move(root)};
  }
  co_return current;
}

}  // namespace firn::bucket_backup
