#include "s3/notification/handlers.h"

#include <string>
#include <utility>

#include "firn/events/configuration.h"
#include "firn/events/target.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/notification/document.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"

namespace firn::gateway {
namespace {

/// Its stored form must fit into an entry.
constexpr std::size_t kNotificationBytesMax = 128 * 1024;

Task<> check_destination(const Request& request, const events::Rule& rule) {
  metadata::Client& metadata = metadata_of(request);
  const events::Arn arn = events::parse_arn(rule.arn).value();
  CO_TRY_LET(const auto target, co_await events::read_target(metadata, arn.name));
  if (!target || events::type_name(target->type) != arn.type) {
    const metadata::GetFeatureLevel query;
    CO_TRY_LET(const std::uint32_t level, co_await metadata.read(query));
    if (level < 2) co_return Errc::feature_level_required;
    co_return invalid_destination(rule.arn, "The destination does not exist. See firn event-target list.");
  }
  if (!arn.region.empty() && arn.region != request.region) {
    co_return invalid_destination(rule.arn, "The destination's region is not that of the bucket.");
  }
  co_return Unit{};
}

}  // namespace

Task<Reply> get_notification_configuration(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto stored, co_await events::read_configuration(metadata_of(request), bucket));
  Reply reply;
  reply.add("Content-Type", "application/xml");
  reply.content = render_notification(stored.configuration.rules);
  co_return reply;
}

Task<Reply> put_notification_configuration(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kNotificationBytesMax));
  events::Configuration configuration{.bucket = request.bucket, .owner = std::string(request.identity.canonical_id)};
  CO_TRY_LET(configuration.rules, parse_notification(document.text));
  for (const events::Rule& rule : configuration.rules) CO_TRY(co_await check_destination(request, rule));
  CO_TRY(co_await events::write_configuration(metadata_of(request), bucket, std::move(configuration)));
  co_return Reply{};
}

}  // namespace firn::gateway
