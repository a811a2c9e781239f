#include "s3/control_tags.h"

#include <algorithm>
#include <array>

#include "firn/base/retry.h"
#include "firn/gateway/authorized_bucket.h"
#include "firn/objects/store.h"
#include "s3/bucket_settings.h"
#include "s3/bucket_tags.h"
#include "s3/s3_errors.h"
#include "s3/tagging.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

constexpr std::string_view kNamespace = "http://awss3control.amazonaws.com/doc/2018-08-20/";
constexpr std::string_view kPathPrefix = "/tags/arn:aws:s3:::";
constexpr std::size_t kBodyBytesMax = 128 * 1024;
/// Each failed attempt means that another update succeeded.
constexpr int kTagAttemptsMax = 16;

struct Row {
  std::string_view method, operation, action;
};
constexpr auto kRows = std::to_array<Row>({{"GET", "ListTagsForResource", "s3:ListTagsForResource"},
                                           {"POST", "TagResource", "s3:TagResource"},
                                           {"DELETE", "UntagResource", "s3:UntagResource"}});

ServiceResponse xml_response(unsigned status, XmlWriter xml) {
  return {.status = status, .headers = {{"Content-Type", "application/xml"}}, .body = std::move(xml).finish()};
}

ServiceResponse error_response(const ServiceError& failure) {
  XmlWriter xml("ErrorResponse", {});
  xml.open("Error");
  xml.plain("Code", s3_error(failure.code).code);
  xml.element("Message", legible_in_xml(failure.message));
  xml.close("Error");
  return xml_response(failure.status, std::move(xml));
}

struct CurrentTags {
  metadata::NameValues tags;
  metadata::Revision revision = metadata::kAbsent;
};

Task<CurrentTags> current_tags(objects::Store& store, BucketId bucket, metadata::ReadToken token = {}) {
  CO_TRY_LET(const auto entry, co_await read_setting(store, bucket, kTagsSetting, token));
  CurrentTags current;
  if (!entry) co_return current;
  current.revision = entry->revision;
  CO_TRY_LET(current.tags, decode_bucket_tags(entry->value));
  co_return current;
}

/// Removes the tags with the `removed` keys and adds `added`, without losing a concurrent update.
Task<> update_tags(objects::Store& store, BucketId bucket, const std::vector<std::string>& removed,
                   const metadata::NameValues& added) {
  for (Retry retry(kTagAttemptsMax);;) {
    CO_TRY_LET(CurrentTags current, co_await current_tags(store, bucket));
    std::erase_if(current.tags, [&](const auto& tag) { return std::ranges::count(removed, tag.first) > 0; });
    current.tags.insert(current.tags.end(), added.begin(), added.end());
    CO_TRY_LET(std::string value, encode_bucket_tags(current.tags));
    auto written = co_await write_setting(store, bucket, kTagsSetting, std::move(value), current.revision);
    if (!retry.again_on(written, Errc::revision_mismatch)) co_return written;
  }
}

}  // namespace

bool is_s3_control_request(const Request& request) { return request.has_header("x-amz-account-id"); }

Mount ControlTagsService::mount() { return {"/v20180820", Authentication::s3_header, this, error_response, true}; }

Result<ServiceRoute> ControlTagsService::route(const ServiceRequest& request) const {
  const auto* const row = std::ranges::find(kRows, request.method, &Row::method);
  if (row == kRows.end() || !request.path.starts_with(kPathPrefix)) {
    return client_error(Errc::not_implemented, "Firn implements only the bucket tags of the S3 Control API.");
  }
  return ServiceRoute{.operation = row->operation,
                      .action = row->action,
                      .bucket = request.path.substr(kPathPrefix.size()),
                      .body_bytes_max = kBodyBytesMax,
                      .handler_authorizes = true};
}

Task<ServiceResponse> ControlTagsService::handle(const ServiceRequest& request, const ServiceRoute& route) {
  std::vector<std::string> removed;
  Result<metadata::NameValues> added;
  if (request.method == "POST") {
    added = read_tags(request.body, "TagResourceRequest", "Tags");
    for (const auto& tag : added.value_or({})) removed.push_back(tag.first);
  } else if (request.method == "DELETE") {
    for (const auto& parameter : request.parameters) {
      if (parameter.first == "tagKeys") removed.push_back(parameter.second);
    }
  }
  TextPairs keys;
  for (const auto& [name, value] : added.value_or({})) keys.emplace_back("aws:requesttag/" + name, value);
  for (const std::string& name : removed) keys.emplace_back("aws:tagkeys", name);
  const Resource resource{.bucket = route.bucket, .context = &keys};
  CO_TRY(co_await request.access->check(route.action, resource));
  CO_TRY_LET(const auto bucket, co_await find_authorized_bucket(store_, request, route));
  if (!added) co_return added.error();
  if (request.method == "GET") {
    CO_TRY_LET(const CurrentTags current, co_await current_tags(store_, bucket.id, metadata_of(request).token()));
    XmlWriter xml("ListTagsForResourceResult", kNamespace);
    write_tag_list(xml, "Tags", current.tags);
    co_return xml_response(200, std::move(xml));
  }
  CO_TRY(co_await update_tags(store_, bucket.id, removed, *added));
  co_return ServiceResponse{.status = 204};
}

}  // namespace firn::gateway
