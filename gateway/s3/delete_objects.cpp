#include <algorithm>

#include "firn/base/ascii.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/metadata/versions.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/cause.h"
#include "s3/conditions.h"
#include "s3/error_elements.h"
#include "s3/handlers.h"
#include "s3/lock_headers.h"
#include "s3/minio/dialect.h"
#include "s3/minio/extensions.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/ranges.h"
#include "s3/request_access.h"
#include "s3/request_body.h"
#include "s3/s3_errors.h"
#include "s3/version_ids.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

constexpr std::size_t kKeysMax = 1000;  // S3's limit.
/// A thousand keys of 1,024 bytes, half of them escaped, with tags and version ids.
constexpr std::size_t kKeyListBytesMax = 4 << 20;

constexpr std::string_view kSizeHeader = "x-amz-if-match-size";
constexpr std::string_view kTimeHeader = "x-amz-if-match-last-modified-time";

/// One <Object> of the request, and what has become of it.
struct Item {
  metadata::DeleteObject command;
  std::string version_id;  ///< As sent.
  std::optional<Error> failure;
  std::optional<metadata::VersionId> marker;
};

Result<std::uint64_t> parse_size(std::string_view name, std::string_view text) {
  if (const auto size = parse_decimal(text)) return *size;
  return invalid_argument("The size is not a number.", name, text);
}

Result<UnixMs> parse_time(std::string_view name, std::string_view text) {
  if (const auto time = parse_date(text)) return *time;
  return invalid_argument("The last modified time is not a date.", name, text);
}

Result<> parse_command(const XmlElement& object, metadata::DeleteObject& command) {
  command.key = object.child_text("Key");
  TRY(objects::check_key(command.key));
  TRY_LET(command.version, parse_asked_version(object.child_text("VersionId")));
  if (const auto etag = object.child("ETag")) command.conditions.if_match = condition_tag(etag->text());
  if (const auto size = object.child("Size")) {
    TRY_LET(command.if_match_size, parse_size(size->name(), size->text()));
  }
  if (const auto time = object.child("LastModifiedTime")) {
    TRY_LET(command.if_match_modified_ms, parse_time(time->name(), time->text()));
  }
  return Unit{};
}

Item parse_item(const XmlElement& object) {
  Item item{.version_id = std::string(object.child_text("VersionId"))};
  if (auto parsed = parse_command(object, item.command); !parsed) item.failure = std::move(parsed).error();
  return item;
}

struct DeleteDocument {
  std::vector<Item> items;
  bool quiet = false;
};

Result<DeleteDocument> parse_document(std::string_view text) {
  auto xml = XmlDocument::parse(text);
  if (!xml) return std::move(xml).error();
  if (xml->root().name() != "Delete") return Errc::malformed_xml;
  DeleteDocument document;
  for (const XmlElement& child : xml->root().children()) {
    if (child.name() == "Quiet") {
      document.quiet = boost::beast::iequals(trimmed(child.text()), "true") || trimmed(child.text()) == "1";
    } else if (child.name() != "Object" || !child.child("Key")) {
      return Errc::malformed_xml;
    } else if (document.items.size() == kKeysMax) {
      return Errc::malformed_xml;
    } else {
      document.items.push_back(parse_item(child));
    }
  }
  if (document.items.empty()) return Errc::malformed_xml;
  return document;
}

/// A denial is the item's failure. Any other error ends the request before anything is deleted.
Task<> authorize_item(const Request& request, Item& item) {
  const std::string_view action = request.operation->action;
  const Need need{item.version_id.empty() ? action : action_on_version(action),
                  {.bucket = request.bucket, .name = item.command.key},
                  item.command.version};
  Result<> allowed = co_await request.access->require(need);
  // A condition on the entity tag tells the caller about the contents.
  const std::string& tag = item.command.conditions.if_match;
  if (allowed && !tag.empty() && tag != "*") allowed = co_await check_access(request, "s3:GetObject", need.resource);
  if (allowed.code() == Errc::access_denied) {
    item.failure = allowed.error();
    co_return Unit{};
  }
  CO_TRY(allowed);
  if (item.command.version) {
    CO_TRY_LET(item.command.bypass_governance,
               co_await bypasses_governance(request, item.command.key, item.command.version));
  }
  co_return Unit{};
}

bool needs_level_2(const metadata::DeleteObject& command) {
  return command.if_match_size || command.if_match_modified_ms || (command.version && !command.version->is_null());
}

Task<> check_quota_of_markers(const Request& request, std::vector<Item>& items) {
  std::vector<Item*> marking;
  std::vector<std::string_view> keys;
  for (Item& item : items) {
    if (item.failure || item.command.version) continue;
    marking.push_back(&item);
    keys.emplace_back(item.command.key);
  }
  CO_TRY_LET(const auto fits, co_await check_marker_quota(request, std::move(keys)));
  for (std::size_t i = 0; i < marking.size(); ++i) {
    if (!fits[i]) marking[i]->failure = fits[i].error();
  }
  co_return Unit{};
}

/// Deletes the valid items with one command, in request order, and records the failures.
Task<> delete_items(Request& request, std::vector<Item>& items) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  std::vector<metadata::DeleteObject> deletes;
  deletes.reserve(items.size());
  for (const Item& item : items) {
    if (!item.failure) deletes.push_back(item.command);
  }
  if (deletes.empty()) co_return Unit{};
  deletes.front().cause = cause_of(request);
  CO_TRY_LET(const auto results, co_await request.store->remove(bucket, std::move(deletes)));
  auto result = results.begin();
  for (Item& item : items) {
    if (item.failure) continue;
    if (result == results.end()) co_return error(Errc::internal, "fewer results than deletes");
    if (result->failure) item.failure = client_error(*result->failure, result->message);
    item.marker = result->marker;
    ++result;
  }
  co_return Unit{};
}

void write_failure(XmlWriter& xml, const Item& item) {
  const S3ErrorRow& row = s3_error(item.failure->code);
  xml.open("Error");
  xml.element("Key", item.command.key);
  xml.optional("VersionId", item.version_id);
  xml.plain("Code", row.code);
  xml.element("Message", item.failure->message.empty() ? row.message : std::string_view(item.failure->message));
  xml.close("Error");
}

void write_deleted(XmlWriter& xml, const Item& item) {
  xml.open("Deleted");
  xml.element("Key", item.command.key);
  xml.optional("VersionId", item.version_id);
  if (item.marker) {
    xml.boolean("DeleteMarker", true);
    xml.plain("DeleteMarkerVersionId", metadata::to_string(*item.marker));
  }
  xml.close("Deleted");
}

Result<metadata::DeleteObject> command_of_headers(const Request& request) {
  metadata::DeleteObject command{.key = request.key, .cause = cause_of(request)};
  if (request.has_header(kSizeHeader)) {
    TRY_LET(command.if_match_size, parse_size(kSizeHeader, request.header(kSizeHeader)));
  }
  if (request.has_header(kTimeHeader)) {
    TRY_LET(command.if_match_modified_ms, parse_time(kTimeHeader, request.header(kTimeHeader)));
  }
  TRY_LET(command.version, asked_version(request));
  TRY_LET(command.conditions, write_conditions(request));
  if (!command.conditions.if_none_match.empty()) return unsupported_header("If-None-Match");
  return command;
}

/// The error of DeleteObject. Apply does not say which condition failed, so a header is named only if it is alone.
Error delete_failure(const Request& request, const metadata::Deleted& result) {
  Error failure = client_error(*result.failure, result.message);
  const bool by_size = request.has_header(kSizeHeader);
  const bool by_time = request.has_header(kTimeHeader);
  if (failure.code != Errc::precondition_failed || (!by_size && !by_time)) return failure;
  const bool alone = by_size != by_time && !request.has_header("If-Match");
  const std::string_view header = by_size ? kSizeHeader : kTimeHeader;
  return with_elements(std::move(failure), {{"Condition", std::string(alone ? header : "")}});
}

}  // namespace

// DeleteObjects. The document requires a digest: a flipped bit would delete another key.
Task<Reply> delete_objects(Request& request) {
  CO_TRY(reject_conditions(request));  // Each object has its own, in the document.
  CO_TRY_LET(const Document sent, co_await read_document(request, kKeyListBytesMax, true));
  CO_TRY_LET(auto document, parse_document(sent.text));
  for (Item& item : document.items) {
    if (auto key = stored_key(request, item.command.key)) {
      item.command.key = *std::move(key);
    } else {
      item.failure = std::move(key).error();
    }
    CO_TRY(co_await authorize_item(request, item));
  }
  if (has_quota(request)) CO_TRY(co_await check_quota_of_markers(request, document.items));
  auto deleted = co_await delete_items(request, document.items);
  if (deleted.code() == Errc::feature_level_required) {
    for (Item& item : document.items) {
      if (!item.failure && needs_level_2(item.command)) item.failure = deleted.error();
    }
    deleted = co_await delete_items(request, document.items);
  }
  CO_TRY(deleted);

  XmlWriter xml("DeleteResult");
  for (const Item& item : document.items) {
    if (item.failure) {
      write_failure(xml, item);
    } else if (!document.quiet) {
      write_deleted(xml, item);
    }
  }
  co_return xml_reply(std::move(xml));
}

// DeleteObject. Without If-Match, deleting a missing key succeeds.
Task<Reply> delete_object(Request& request) {
  CO_TRY_LET(const bool is_forced, read_boolean_header(request, kForceHeader));
  if (is_forced && !request.query.has("versionId")) {
    CO_TRY(reject_conditions(request));
    CO_TRY(reject_unsupported_write_headers(request));
    CO_TRY(co_await delete_by_force(request));
    co_return Reply{.status = 204};
  }
  std::vector<metadata::DeleteObject> deletes(1);
  CO_TRY_LET(deletes.front(), command_of_headers(request));
  const AskedVersion version = deletes.front().version;
  if (version) {
    CO_TRY_LET(deletes.front().bypass_governance, co_await bypasses_governance(request, request.key, version));
  } else if (has_quota(request)) {
    std::vector<std::string_view> keys(1, request.key);
    CO_TRY_LET(const auto fits, co_await check_marker_quota(request, std::move(keys)));
    CO_TRY(fits.front());
  }
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto results, co_await request.store->remove(bucket, std::move(deletes)));
  if (results.size() != 1) co_return error(Errc::internal, "one delete, not one result");
  const metadata::Deleted& result = results.front();
  if (result.failure) co_return delete_failure(request, result);
  Reply reply{.status = 204};
  if (result.marker) {
    add_delete_marker(reply, *result.marker);
  } else if (version) {
    add_version_id(reply, *version, version);
  }
  co_return reply;
}

}  // namespace firn::gateway
