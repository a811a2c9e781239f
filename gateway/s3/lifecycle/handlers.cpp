#include "s3/lifecycle/handlers.h"

#include <set>
#include <string>
#include <utility>

#include "firn/base/random_bytes.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/due_keys.h"
#include "firn/metadata/tiers.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/error_reply.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/lifecycle/rules_xml.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"
#include "s3/s3_errors.h"

namespace firn::gateway {
namespace {

/// Room for 1,000 indented rules.
constexpr std::size_t kLifecycleBytesMax = 1 << 20;

constexpr std::string_view kMinimumHeader = "x-amz-transition-default-minimum-object-size";
constexpr std::string_view kWithMinimum = "all_storage_classes_128K";
constexpr std::string_view kWithoutMinimum = "varies_by_storage_class";
constexpr std::uint64_t kMinimumBytes = 128 << 10;

Result<std::uint64_t> transition_bytes_min(const Request& request) {
  const std::string_view value = request.header(kMinimumHeader);
  if (value == kWithMinimum) return kMinimumBytes;
  if (value.empty() || value == kWithoutMinimum) return std::uint64_t{0};
  return client_error(Errc::invalid_request, "Invalid TransitionDefaultMinimumObjectSize found: " + std::string(value));
}

Reply reply_for(const lifecycle::Rules& rules) {
  Reply reply;
  reply.add(std::string(kMinimumHeader), std::string(rules.transition_bytes_min != 0 ? kWithMinimum : kWithoutMinimum));
  return reply;
}

Task<> check_tiers(metadata::Client& metadata, const lifecycle::Rules& rules) {
  std::set<std::string> tiers;
  for (const lifecycle::Rule& rule : rules.rules) {
    for (const auto& transition : rule.transitions) tiers.insert(transition.tier);
    for (const auto& transition : rule.noncurrent_transitions) tiers.insert(transition.tier);
  }
  for (const std::string& tier : tiers) {
    if (tier == "STANDARD") co_return client_error(Errc::invalid_storage_class, "A transition cannot name STANDARD.");
    const metadata::GetEntry query{metadata::kClusterScope, std::string(metadata::kTierKind), tier};
    CO_TRY_LET(const auto entry, co_await metadata.read(query));
    if (entry) continue;
    co_return client_error(Errc::invalid_storage_class, "There is no tier named " + tier +
                                                            ". An administrator can add it with `firn tier add " +
                                                            tier + " --url URL --bucket BUCKET`.");
  }
  co_return Unit{};
}

/// Replaces the rules and starts a scan in one command. An empty `value` removes both.
Task<> store_rules(Request& request, BucketId bucket, std::string value) {
  using EntryAction = metadata::EntryChange::Action;
  using ConsumerAction = metadata::ConsumerChange::Action;
  const bool removes = value.empty();
  metadata::ChangeConsumers command{.bucket = bucket};
  command.consumers.push_back({.action = removes ? ConsumerAction::remove : ConsumerAction::restart,
                               .name = std::string(metadata::kLifecycleConsumer),
                               .scan = !removes});
  command.entries.push_back({.action = removes ? EntryAction::remove : EntryAction::put,
                             .kind = std::string(metadata::kLifecycleKind),
                             .value = std::move(value)});
  const auto stored = co_await metadata_of(request).execute(std::move(command));
  if (request.lifecycle != nullptr) request.lifecycle->invalidate();
  if (!stored) co_return stored.error();
  co_return Unit{};
}

}  // namespace

Task<Reply> get_bucket_lifecycle(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto stored, co_await lifecycle::read_rules(metadata_of(request), bucket));
  if (!stored) {
    const ErrorElement elements[] = {{"BucketName", request.bucket}};
    co_return error_reply(
        {Errc::not_found, 404, "NoSuchLifecycleConfiguration", "The lifecycle configuration does not exist"}, request,
        elements);
  }
  Reply reply = reply_for(stored->rules);
  reply.add("Content-Type", "application/xml");
  reply.content = write_lifecycle(stored->rules);
  co_return reply;
}

Task<Reply> put_bucket_lifecycle(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kLifecycleBytesMax));
  CO_TRY_LET(lifecycle::Rules rules, parse_lifecycle(document.text));
  CO_TRY_LET(rules.transition_bytes_min, transition_bytes_min(request));
  for (lifecycle::Rule& rule : rules.rules) {
    if (rule.id.empty()) rule.id = to_string(random_uuid());
  }
  std::string value = lifecycle::encode_rules(rules);
  if (value.size() > metadata::kEntryValueBytesMax) {
    co_return client_error(Errc::invalid_request, "The rules take more than 256 KiB. Shorten their IDs or prefixes.");
  }
  CO_TRY(co_await check_tiers(metadata_of(request), rules));
  CO_TRY(co_await store_rules(request, bucket, std::move(value)));
  co_return reply_for(rules);
}

// Deleting absent rules writes nothing, so it also succeeds at feature level 1.
Task<Reply> delete_bucket_lifecycle(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  const metadata::GetEntry query{.scope = bucket, .kind = std::string(metadata::kLifecycleKind)};
  CO_TRY_LET(const auto entry, co_await metadata_of(request).read(query));
  if (entry) CO_TRY(co_await store_rules(request, bucket, std::string()));
  co_return Reply{.status = 204};
}

}  // namespace firn::gateway
