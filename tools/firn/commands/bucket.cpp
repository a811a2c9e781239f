// `firn bucket`. All but `set` use the S3 API.
#include <fmt/format.h>

#include <iterator>
#include <pugixml.hpp>
#include <string>
#include <vector>

#include "firn/base/ascii.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/objects/names.h"
#include "identity_commands.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using boost::json::object;

constexpr Option kBucketName{"BUCKET", Option::Kind::text, "", "The bucket's name.", true};
constexpr Option kBucketNameOptions[]{kBucketName};
constexpr Option kBucketCreateOptions[]{
    kBucketName,
    {"--versioning", Option::Kind::flag, "", "Keep the earlier versions of objects."},
    {"--object-lock", Option::Kind::flag, "",
     "Allow retention periods and legal holds. It enables versioning, and neither can be switched off."},
};

constexpr Option kBucketSetOptions[]{
    kBucketName,
    {"--dialect", Option::Kind::text, "NAME", "Whose S3 behaviour the bucket has: aws or minio."},
    {"--delta", Option::Kind::text, "protect|off",
     "Protect Delta commits from overwrites, and Delta and Hudi tables from expiry."},
};

/// An unchecked name could address an object or another API.
Result<std::string> bucket_path(const Arguments& arguments) {
  const std::string& name = arguments.text("BUCKET");
  if (objects::check_bucket_name(name)) return "/" + name;
  return usage("invalid bucket name '" + printable(name) +
               "': use 3 to 63 lower-case letters, digits, dots and hyphens, as in S3. The names firn and minio are "
               "reserved, and a name must not look like an IP address or have an empty part");
}

Result<> parse_s3_xml(const outbound::Response& response, pugi::xml_document& document) {
  if (document.load_buffer(response.body.data(), response.body.size())) return {};
  return client_error(Errc::io_error, "the response is not XML; check that the endpoint is a Firn server");
}

Result<object> request_bucket_create(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, bucket_path(arguments));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  const std::string& name = arguments.text("BUCKET");
  const bool locks = arguments.flag("--object-lock"), versions = arguments.flag("--versioning");
  // Without the condition, S3 reports success for a bucket that the caller already has.
  outbound::UnsignedRequest create{.method = "PUT", .path = path, .headers = {{"if-none-match", "*"}}};
  if (locks) create.headers.emplace_back("x-amz-bucket-object-lock-enabled", "true");
  if (const auto created = server.call_s3(std::move(create)); !created) {
    if (!has_s3_code(created.error(), "PreconditionFailed")) return created.error();
    return client_error(Errc::already_exists, "bucket " + name + " already exists");
  }
  if (versions && !locks) {
    const auto enabled =
        server.call_s3({.method = "PUT",
                        .path = path,
                        .query = {{"versioning", ""}},
                        .body = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"});
    if (!enabled) return followed_by(enabled.error(), "The bucket was created, but enabling versioning failed.");
  }
  return object{{"bucket", name}, {"versioning", versions || locks ? "Enabled" : "Off"}, {"object_lock", locks}};
}

Report render_bucket_create(const object& result, const Arguments&) {
  const char* const with = flag_in(result, "object_lock")               ? " with versioning and object lock"
                           : text_at(result, "versioning") == "Enabled" ? " with versioning"
                                                                        : "";
  return {fmt::format("Created bucket {}{}.\n", text_at(result, "bucket"), with)};
}

Result<object> request_bucket_list(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient server, connect(arguments, environment));
  boost::json::array buckets;
  for (AdminClient::Parameters query;;) {
    TRY_LET(const outbound::Response response, server.call_s3({.method = "GET", .path = "/", .query = query}));
    pugi::xml_document document;
    TRY(parse_s3_xml(response, document));
    const pugi::xml_node page = document.document_element();
    for (const pugi::xml_node bucket : page.child("Buckets").children("Bucket")) {
      buckets.push_back(object{{"bucket", bucket.child_value("Name")},
                               {"region", bucket.child_value("BucketRegion")},
                               {"created_unix_ms", parse_rfc3339(bucket.child_value("CreationDate")).value_or(0)}});
    }
    const std::string token = page.child_value("ContinuationToken");
    if (token.empty()) return object{{"buckets", std::move(buckets)}};
    query = {{"continuation-token", token}};
  }
}

Report render_bucket_list(const object& result, const Arguments&) {
  constexpr Field kColumns[]{{"BUCKET", "bucket"}, {"REGION", "region"}, {"CREATED", "created_unix_ms"}};
  return {format_rows(result, "buckets", kColumns)};
}

/// A line of `firn bucket show`. `read` receives the root of the setting's document, or an empty node if it is not set.
struct BucketSetting {
  const char* label;
  const char* member;
  const char* subresource;
  boost::json::value (*read)(pugi::xml_node);
};

boost::json::value text_or(pugi::xml_node node, const char* otherwise) { return node.text().as_string(otherwise); }

constexpr BucketSetting kBucketSettings[]{
    {"Region", "region", "location", [](pugi::xml_node root) { return text_or(root, "us-east-1"); }},
    {"Versioning", "versioning", "versioning",
     [](pugi::xml_node root) { return text_or(root.child("Status"), "Off"); }},
    {"Object lock", "object_lock", "object-lock",
     [](pugi::xml_node root) { return boost::json::value(!root.child("ObjectLockEnabled").empty()); }},
    {"Encryption", "encryption", "encryption",
     [](pugi::xml_node root) {
       return text_or(root.child("Rule").child("ApplyServerSideEncryptionByDefault").child("SSEAlgorithm"), "Off");
     }},
    {"Public policy", "public_policy", "policyStatus",
     [](pugi::xml_node root) { return boost::json::value(root.child("IsPublic").text().as_bool()); }},
    {"Lifecycle rules", "lifecycle_rules", "lifecycle",
     [](pugi::xml_node root) {
       const auto rules = root.children("Rule");
       return boost::json::value(std::distance(rules.begin(), rules.end()));
     }},
};

Result<object> request_bucket_show(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, bucket_path(arguments));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  object result{{"bucket", arguments.text("BUCKET")}, {"dialect", nullptr}, {"delta", nullptr}};
  std::size_t denied = 0;
  for (const BucketSetting& setting : kBucketSettings) {
    const auto response = server.call_s3({.method = "GET", .path = path, .query = {{setting.subresource, ""}}});
    if (response.code() == Errc::access_denied && ++denied < std::size(kBucketSettings)) {
      result[setting.member] = nullptr;
      continue;
    }
    pugi::xml_document document;
    if (response) {
      TRY(parse_s3_xml(*response, document));
      if (setting.subresource == std::string_view("location")) {
        const std::string_view dialect = response->header("x-firn-dialect");
        result["dialect"] = dialect.empty() ? "aws" : dialect;
        result["delta"] = response->header("x-firn-delta").empty() ? "off" : "protect";
      }
    } else if (response.code() != Errc::not_found || has_s3_code(response.error(), "NoSuchBucket")) {
      return response.error();
    }
    result[setting.member] = setting.read(document.document_element());
  }
  return result;
}

Report render_bucket_show(const object& result, const Arguments&) {
  object shown = result;
  for (auto& member : shown) {
    if (member.value().is_null()) member.value() = "unknown (access denied)";
  }
  std::vector<Field> lines{{"Bucket", "bucket"}, {"Dialect", "dialect"}, {"Delta tables", "delta"}};
  for (const BucketSetting& setting : kBucketSettings) lines.push_back({setting.label, setting.member});
  return {format_record(shown, lines)};
}

Result<object> request_bucket_set(const Arguments& arguments, const Environment& environment) {
  const std::string dialect = lower_case(arguments.text("--dialect")), delta = lower_case(arguments.text("--delta"));
  // Two requests could succeed in part.
  if (dialect.empty() == delta.empty()) return usage("give either --dialect or --delta");
  TRY_LET(const std::string path, path_of_name(delta.empty() ? "dialects" : "delta", arguments.text("BUCKET")));
  if (delta.empty()) return call(arguments, environment, "PUT", path, {{"dialect", dialect}});
  return call(arguments, environment, "PUT", path, {{"delta", delta}});
}

Report render_bucket_set(const object& result, const Arguments&) {
  if (result.contains("delta")) {
    const std::string_view state =
        text_at(result, "delta") == "protect"
            ? "on: no write replaces a Delta commit, and expiry rules skip Delta and Hudi tables"
            : "off";
    return {fmt::format("Delta protection of bucket {} is {}.\n", text_at(result, "bucket"), state)};
  }
  const std::string_view effect =
      text_at(result, "dialect") == "minio" ? "/a and a are the same key" : "/a and a are different keys";
  return {fmt::format("Bucket {} has the dialect {}: {}.\n", text_at(result, "bucket"), text_at(result, "dialect"),
                      effect)};
}

Result<object> request_bucket_delete(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, bucket_path(arguments));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  TRY(server.call_s3({.method = "DELETE", .path = path}));
  return object{{"bucket", arguments.text("BUCKET")}};
}

Report render_bucket_delete(const object& result, const Arguments&) {
  return {"Deleted bucket " + text_at(result, "bucket") + ".\n"};
}

constexpr Command kBucketCommands[]{
    {"bucket", "Create, list and delete buckets."},
    {"bucket create", "Create a bucket.", kBucketCreateOptions, request_bucket_create, render_bucket_create,
     "Every bucket is also an Iceberg warehouse of the same name."},
    {"bucket list", "List the buckets that the caller may see.", {}, request_bucket_list, render_bucket_list},
    {"bucket show", "Show a bucket's main settings.", kBucketNameOptions, request_bucket_show, render_bucket_show,
     "For its size, run firn usage."},
    {"bucket set", "Change a bucket's dialect or Delta protection.", kBucketSetOptions, request_bucket_set,
     render_bucket_set,
     "With MinIO's dialect, a bucket drops a key's leading slash, ignores ACLs, and accepts requests from web pages of "
     "any origin. The change fails if a stored key starts with a slash."},
    {"bucket delete", "Delete an empty bucket.", kBucketNameOptions, request_bucket_delete, render_bucket_delete,
     "First delete its objects, versions and namespaces. This command deletes none of them."},
};

}  // namespace

std::span<const Command> bucket_commands() { return kBucketCommands; }

}  // namespace firn::cli
