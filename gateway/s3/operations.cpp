#include "s3/operations.h"

#include <algorithm>
#include <array>

#include "s3/bucket_settings.h"
#include "s3/conditions.h"
#include "s3/cors.h"
#include "s3/handlers.h"
#include "s3/lifecycle/handlers.h"
#include "s3/notification/handlers.h"
#include "s3/replication/handlers.h"
#include "s3/request_checks.h"
#include "s3/system_tables/journal_handlers.h"

namespace firn::gateway {

namespace {

constexpr auto kGet = Verb::get;
constexpr auto kHead = Verb::head;
constexpr auto kPut = Verb::put;
constexpr auto kPost = Verb::post;
constexpr auto kDelete = Verb::delete_;
constexpr auto kService = Scope::service;
constexpr auto kBucket = Scope::bucket;
constexpr auto kObject = Scope::object;
constexpr auto kAbsent = not_implemented;
constexpr auto kGetSetting = get_bucket_setting;
constexpr auto kPutSetting = put_bucket_setting;
constexpr auto kDeleteSetting = delete_bucket_setting;

// name, method, scope, sub-resource, selecting header, IAM action, body, handler, validation, access rules.
// A sub-resource "a&b" needs both.
// clang-format off
constexpr auto kOperations = std::to_array<Operation>({
    {"ListBuckets", kGet, kService, "", "", "s3:ListAllMyBuckets", Body::none, list_buckets,
     nullptr, {.fallback = Fallback::usable_buckets}},

    {"CreateBucket", kPut, kBucket, "", "", "s3:CreateBucket", Body::document, create_bucket, validate_create_bucket,
     {.further = Further::new_bucket, .bucket = BucketUse::creates}},
    {"HeadBucket", kHead, kBucket, "", "", "s3:ListBucket", Body::none, head_bucket},
    {"DeleteBucket", kDelete, kBucket, "", "", "s3:DeleteBucket", Body::none, delete_bucket,
     nullptr, {.further = Further::quota, .bucket = BucketUse::deletes}},
    {"GetBucketLocation", kGet, kBucket, "location", "", "s3:GetBucketLocation", Body::none, get_bucket_location},
    {"GetBucketVersioning", kGet, kBucket, "versioning", "", "s3:GetBucketVersioning", Body::none,
     get_bucket_versioning},
    {"PutBucketVersioning", kPut, kBucket, "versioning", "", "s3:PutBucketVersioning", Body::document,
     put_versioning_unless_replicated, reject_conditions},
    {"GetObjectLockConfiguration", kGet, kBucket, "object-lock", "", "s3:GetBucketObjectLockConfiguration", Body::none,
     get_object_lock_configuration},
    {"PutObjectLockConfiguration", kPut, kBucket, "object-lock", "", "s3:PutBucketObjectLockConfiguration",
     Body::document, put_object_lock_configuration, reject_conditions},
    {"GetBucketLifecycleConfiguration", kGet, kBucket, "lifecycle", "", "s3:GetLifecycleConfiguration", Body::none,
     get_bucket_lifecycle},
    {"PutBucketLifecycleConfiguration", kPut, kBucket, "lifecycle", "", "s3:PutLifecycleConfiguration", Body::document,
     put_bucket_lifecycle, reject_conditions},
    {"DeleteBucketLifecycle", kDelete, kBucket, "lifecycle", "", "s3:PutLifecycleConfiguration", Body::none,
     delete_bucket_lifecycle, reject_conditions},
    {"GetBucketNotificationConfiguration", kGet, kBucket, "notification", "", "s3:GetBucketNotification", Body::none,
     get_notification_configuration, nullptr, {.is_local = true}},
    {"PutBucketNotificationConfiguration", kPut, kBucket, "notification", "", "s3:PutBucketNotification",
     Body::document, put_notification_configuration, reject_conditions,
     {.further = Further::notification, .is_local = true}},
    {"ListenBucketNotification", kGet, kBucket, "events", "", "s3:ListenBucketNotification", Body::none,
     listen_to_notifications, nullptr, {.is_local = true}},
    {"GetBucketAcl", kGet, kBucket, "acl", "", "s3:GetBucketAcl", Body::none, get_bucket_acl},
    {"PutBucketAcl", kPut, kBucket, "acl", "", "s3:PutBucketAcl", Body::document, put_bucket_acl,
     validate_put_bucket_acl},
    {"GetBucketPolicy", kGet, kBucket, "policy", "", "s3:GetBucketPolicy", Body::none, kGetSetting,
     nullptr, {.callers = Callers::owner}},
    {"ListObjects", kGet, kBucket, "", "", "s3:ListBucket", Body::none, list_objects, validate_list_objects,
     {.fallback = Fallback::folder}},
    {"ListObjectsV2", kGet, kBucket, "list-type", "", "s3:ListBucket", Body::none, list_objects_v2,
     validate_list_objects_v2, {.fallback = Fallback::folder}},
    {"ListObjectVersions", kGet, kBucket, "versions", "", "s3:ListBucketVersions", Body::none, list_object_versions,
     validate_list_object_versions, {.fallback = Fallback::folder}},
    {"ListMultipartUploads", kGet, kBucket, "uploads", "", "s3:ListBucketMultipartUploads", Body::none,
     list_multipart_uploads},
    {"DeleteObjects", kPost, kBucket, "delete", "", "s3:DeleteObject", Body::document, delete_objects,
     nullptr, {.fallback = Fallback::versions, .has_keys_in_body = true}},
    // Its signature and its key are in the body, so the handler authenticates and authorises it.
    {"PostObject", kPost, kBucket, "", "", "s3:PutObject", Body::stream, post_object, nullptr,
     {.further = Further::new_object}, true},

    {"PutObject", kPut, kObject, "", "", "s3:PutObject", Body::stream, put_object, validate_put_object,
     {.further = Further::new_object, .fallback = Fallback::marker}},
    {"GetObject", kGet, kObject, "", "", "s3:GetObject", Body::none, get_object, validate_read,
     {.fallback = Fallback::missing_key}},
    {"HeadObject", kHead, kObject, "", "", "s3:GetObject", Body::none, head_object, validate_read,
     {.fallback = Fallback::missing_key}},
    {"DeleteObject", kDelete, kObject, "", "", "s3:DeleteObject", Body::none, delete_object, validate_key},
    {"CopyObject", kPut, kObject, "", "x-amz-copy-source", "s3:PutObject", Body::none, copy_object, validate_write,
     {.further = Further::new_object, .source = SourceRights::read}},
    {"RenameObject", kPut, kObject, "renameObject", "", "s3:PutObject", Body::none, rename_object, validate_key,
     {.source = SourceRights::read_and_delete}},
    {"GetObjectAttributes", kGet, kObject, "attributes", "", "s3:GetObjectAttributes", Body::none,
     get_object_attributes, validate_read, {.further = Further::contents}},
    {"GetObjectAcl", kGet, kObject, "acl", "", "s3:GetObjectAcl", Body::none, get_object_acl},
    {"PutObjectAcl", kPut, kObject, "acl", "", "s3:PutObjectAcl", Body::document, put_object_acl, validate_version},
    {"GetObjectTagging", kGet, kObject, "tagging", "", "s3:GetObjectTagging", Body::none, get_object_tagging},
    {"PutObjectTagging", kPut, kObject, "tagging", "", "s3:PutObjectTagging", Body::document, put_object_tagging,
     nullptr, {.has_document_keys = true}},
    {"DeleteObjectTagging", kDelete, kObject, "tagging", "", "s3:DeleteObjectTagging", Body::none,
     delete_object_tagging, reject_conditions},
    {"GetObjectRetention", kGet, kObject, "retention", "", "s3:GetObjectRetention", Body::none, get_object_retention},
    {"PutObjectRetention", kPut, kObject, "retention", "", "s3:PutObjectRetention", Body::document,
     put_object_retention, reject_conditions, {.has_document_keys = true}},
    {"GetObjectLegalHold", kGet, kObject, "legal-hold", "", "s3:GetObjectLegalHold", Body::none, get_object_legal_hold},
    {"PutObjectLegalHold", kPut, kObject, "legal-hold", "", "s3:PutObjectLegalHold", Body::document,
     put_object_legal_hold, reject_conditions, {.has_document_keys = true}},
    {"RestoreObject", kPost, kObject, "restore", "", "s3:RestoreObject", Body::document, restore_object,
     reject_conditions, {.is_local = true}},
    {"CreateMultipartUpload", kPost, kObject, "uploads", "", "s3:PutObject", Body::none, create_multipart_upload,
     validate_write, {.further = Further::new_object}},
    {"UploadPart", kPut, kObject, "partNumber", "", "s3:PutObject", Body::stream, upload_part, validate_part},
    {"UploadPartCopy", kPut, kObject, "partNumber", "x-amz-copy-source", "s3:PutObject", Body::none, upload_part_copy,
     validate_part, {.source = SourceRights::read}},
    {"CompleteMultipartUpload", kPost, kObject, "uploadId", "", "s3:PutObject", Body::document,
     complete_multipart_upload, validate_key},
    {"AbortMultipartUpload", kDelete, kObject, "uploadId", "", "s3:AbortMultipartUpload", Body::none,
     abort_multipart_upload, nullptr, {.callers = Callers::initiator, .is_local = true}},
    {"ListParts", kGet, kObject, "uploadId", "", "s3:ListMultipartUploadParts", Body::none, list_parts,
     nullptr, {.callers = Callers::initiator}},

    // Bucket settings, of which bucket_settings.cpp implements some, and operations that are not implemented.
    {"CreateSession", kGet, kBucket, "session", "", "s3express:CreateSession", Body::none, kAbsent},
    {"GetBucketAbac", kGet, kBucket, "abac", "", "s3:GetBucketAbac", Body::none, kAbsent},
    {"PutBucketAbac", kPut, kBucket, "abac", "", "s3:PutBucketAbac", Body::none, kAbsent},
    {"GetBucketAccelerateConfiguration", kGet, kBucket, "accelerate", "", "s3:GetAccelerateConfiguration", Body::none,
     kGetSetting},
    {"PutBucketAccelerateConfiguration", kPut, kBucket, "accelerate", "", "s3:PutAccelerateConfiguration", Body::none,
     kAbsent},
    {"ListBucketAnalyticsConfigurations", kGet, kBucket, "analytics", "", "s3:GetAnalyticsConfiguration", Body::none,
     kAbsent},
    {"GetBucketAnalyticsConfiguration", kGet, kBucket, "analytics&id", "", "s3:GetAnalyticsConfiguration", Body::none,
     kAbsent},
    {"PutBucketAnalyticsConfiguration", kPut, kBucket, "analytics", "", "s3:PutAnalyticsConfiguration", Body::none,
     kAbsent},
    {"DeleteBucketAnalyticsConfiguration", kDelete, kBucket, "analytics", "", "s3:PutAnalyticsConfiguration",
     Body::none, kAbsent},
    {"GetBucketCors", kGet, kBucket, "cors", "", "s3:GetBucketCORS", Body::none, kGetSetting},
    {"PutBucketCors", kPut, kBucket, "cors", "", "s3:PutBucketCORS", Body::document, kPutSetting, reject_conditions},
    {"DeleteBucketCors", kDelete, kBucket, "cors", "", "s3:PutBucketCORS", Body::none, kDeleteSetting,
     reject_conditions},
    {"GetBucketEncryption", kGet, kBucket, "encryption", "", "s3:GetEncryptionConfiguration", Body::none, kGetSetting},
    {"PutBucketEncryption", kPut, kBucket, "encryption", "", "s3:PutEncryptionConfiguration", Body::document,
     kPutSetting, reject_conditions},
    {"DeleteBucketEncryption", kDelete, kBucket, "encryption", "", "s3:PutEncryptionConfiguration", Body::none,
     kDeleteSetting, reject_conditions},
    {"ListBucketIntelligentTieringConfigurations", kGet, kBucket, "intelligent-tiering", "",
     "s3:GetIntelligentTieringConfiguration", Body::none, kAbsent},
    {"GetBucketIntelligentTieringConfiguration", kGet, kBucket, "intelligent-tiering&id", "",
     "s3:GetIntelligentTieringConfiguration", Body::none, kAbsent},
    {"PutBucketIntelligentTieringConfiguration", kPut, kBucket, "intelligent-tiering", "",
     "s3:PutIntelligentTieringConfiguration", Body::none, kAbsent},
    {"DeleteBucketIntelligentTieringConfiguration", kDelete, kBucket, "intelligent-tiering", "",
     "s3:PutIntelligentTieringConfiguration", Body::none, kAbsent},
    {"ListBucketInventoryConfigurations", kGet, kBucket, "inventory", "", "s3:GetInventoryConfiguration", Body::none,
     kAbsent},
    {"GetBucketInventoryConfiguration", kGet, kBucket, "inventory&id", "", "s3:GetInventoryConfiguration", Body::none,
     kAbsent},
    {"PutBucketInventoryConfiguration", kPut, kBucket, "inventory", "", "s3:PutInventoryConfiguration", Body::none,
     kAbsent},
    {"DeleteBucketInventoryConfiguration", kDelete, kBucket, "inventory", "", "s3:PutInventoryConfiguration",
     Body::none, kAbsent},
    {"GetBucketLogging", kGet, kBucket, "logging", "", "s3:GetBucketLogging", Body::none, kGetSetting},
    {"PutBucketLogging", kPut, kBucket, "logging", "", "s3:PutBucketLogging", Body::none, kAbsent},
    {"CreateBucketMetadataConfiguration", kPost, kBucket, "metadataConfiguration", "",
     "s3:CreateBucketMetadataTableConfiguration", Body::document, create_metadata_configuration, reject_conditions,
     {.is_local = true}},
    {"GetBucketMetadataConfiguration", kGet, kBucket, "metadataConfiguration", "",
     "s3:GetBucketMetadataTableConfiguration", Body::none, get_metadata_configuration, nullptr, {.is_local = true}},
    {"DeleteBucketMetadataConfiguration", kDelete, kBucket, "metadataConfiguration", "",
     "s3:DeleteBucketMetadataTableConfiguration", Body::none, delete_metadata_configuration, reject_conditions,
     {.is_local = true}},
    {"UpdateBucketMetadataAnnotationTableConfiguration", kPut, kBucket, "metadataAnnotationTable", "",
     "s3:UpdateBucketMetadataAnnotationTableConfiguration", Body::none, kAbsent},
    {"UpdateBucketMetadataInventoryTableConfiguration", kPut, kBucket, "metadataInventoryTable", "",
     "s3:UpdateBucketMetadataInventoryTableConfiguration", Body::none, kAbsent},
    {"UpdateBucketMetadataJournalTableConfiguration", kPut, kBucket, "metadataJournalTable", "",
     "s3:UpdateBucketMetadataJournalTableConfiguration", Body::document, update_journal_configuration,
     reject_conditions, {.is_local = true}},
    {"CreateBucketMetadataTableConfiguration", kPost, kBucket, "metadataTable", "",
     "s3:CreateBucketMetadataTableConfiguration", Body::none, kAbsent},
    {"GetBucketMetadataTableConfiguration", kGet, kBucket, "metadataTable", "",
     "s3:GetBucketMetadataTableConfiguration", Body::none, kAbsent},
    {"DeleteBucketMetadataTableConfiguration", kDelete, kBucket, "metadataTable", "",
     "s3:DeleteBucketMetadataTableConfiguration", Body::none, kAbsent},
    {"ListBucketMetricsConfigurations", kGet, kBucket, "metrics", "", "s3:GetMetricsConfiguration", Body::none,
     kAbsent},
    {"GetBucketMetricsConfiguration", kGet, kBucket, "metrics&id", "", "s3:GetMetricsConfiguration", Body::none,
     kAbsent},
    {"PutBucketMetricsConfiguration", kPut, kBucket, "metrics", "", "s3:PutMetricsConfiguration", Body::none, kAbsent},
    {"DeleteBucketMetricsConfiguration", kDelete, kBucket, "metrics", "", "s3:PutMetricsConfiguration", Body::none,
     kAbsent},
    {"GetBucketOwnershipControls", kGet, kBucket, "ownershipControls", "", "s3:GetBucketOwnershipControls", Body::none,
     kGetSetting},
    {"PutBucketOwnershipControls", kPut, kBucket, "ownershipControls", "", "s3:PutBucketOwnershipControls",
     Body::document, kPutSetting, reject_conditions},
    {"DeleteBucketOwnershipControls", kDelete, kBucket, "ownershipControls", "", "s3:PutBucketOwnershipControls",
     Body::none, kDeleteSetting, reject_conditions},
    {"PutBucketPolicy", kPut, kBucket, "policy", "", "s3:PutBucketPolicy", Body::document, kPutSetting,
     reject_conditions, {.callers = Callers::owner}},
    {"DeleteBucketPolicy", kDelete, kBucket, "policy", "", "s3:DeleteBucketPolicy", Body::none, kDeleteSetting,
     reject_conditions, {.callers = Callers::owner}},
    {"GetBucketPolicyStatus", kGet, kBucket, "policyStatus", "", "s3:GetBucketPolicyStatus", Body::none,
     get_bucket_policy_status},
    {"GetPublicAccessBlock", kGet, kBucket, "publicAccessBlock", "", "s3:GetBucketPublicAccessBlock", Body::none,
     kGetSetting},
    {"PutPublicAccessBlock", kPut, kBucket, "publicAccessBlock", "", "s3:PutBucketPublicAccessBlock", Body::document,
     kPutSetting, reject_conditions},
    {"DeletePublicAccessBlock", kDelete, kBucket, "publicAccessBlock", "", "s3:PutBucketPublicAccessBlock", Body::none,
     kDeleteSetting, reject_conditions},
    {"GetBucketReplication", kGet, kBucket, "replication", "", "s3:GetReplicationConfiguration", Body::none,
     get_bucket_replication, nullptr, {.is_local = true}},
    {"PutBucketReplication", kPut, kBucket, "replication", "", "s3:PutReplicationConfiguration", Body::document,
     put_bucket_replication, reject_conditions, {.further = Further::replication, .is_local = true}},
    {"DeleteBucketReplication", kDelete, kBucket, "replication", "", "s3:PutReplicationConfiguration", Body::none,
     delete_bucket_replication, reject_conditions, {.is_local = true}},
    {"MinioGetReplicationMetrics", kGet, kBucket, "replication-metrics", "", "s3:GetReplicationConfiguration",
     Body::none, get_replication_metrics, nullptr, {.is_local = true}},
    {"MinioStartResync", kPut, kBucket, "replication-reset", "", "s3:ResetBucketReplicationState", Body::none,
     start_replication_resync, reject_conditions},
    {"MinioGetResync", kGet, kBucket, "replication-reset-status", "", "s3:ResetBucketReplicationState", Body::none,
     get_replication_resync},
    {"GetBucketRequestPayment", kGet, kBucket, "requestPayment", "", "s3:GetBucketRequestPayment", Body::none,
     kGetSetting},
    {"PutBucketRequestPayment", kPut, kBucket, "requestPayment", "", "s3:PutBucketRequestPayment", Body::none, kAbsent},
    {"GetBucketTagging", kGet, kBucket, "tagging", "", "s3:GetBucketTagging", Body::none, kGetSetting},
    {"PutBucketTagging", kPut, kBucket, "tagging", "", "s3:PutBucketTagging", Body::document, kPutSetting,
     reject_conditions},
    {"DeleteBucketTagging", kDelete, kBucket, "tagging", "", "s3:PutBucketTagging", Body::none, kDeleteSetting,
     reject_conditions},
    {"GetBucketWebsite", kGet, kBucket, "website", "", "s3:GetBucketWebsite", Body::none, kGetSetting},
    {"PutBucketWebsite", kPut, kBucket, "website", "", "s3:PutBucketWebsite", Body::document, kPutSetting,
     reject_conditions},
    {"DeleteBucketWebsite", kDelete, kBucket, "website", "", "s3:DeleteBucketWebsite", Body::none, kDeleteSetting,
     reject_conditions},

    {"ListObjectAnnotations", kGet, kObject, "annotation", "", "s3:ListObjectAnnotations", Body::none, kAbsent},
    {"GetObjectAnnotation", kGet, kObject, "annotation&annotationName", "", "s3:GetObjectAnnotation", Body::none,
     kAbsent},
    {"PutObjectAnnotation", kPut, kObject, "annotation", "", "s3:PutObjectAnnotation", Body::none, kAbsent},
    {"DeleteObjectAnnotation", kDelete, kObject, "annotation", "", "s3:DeleteObjectAnnotation", Body::none, kAbsent},
    {"UpdateObjectEncryption", kPut, kObject, "encryption", "", "s3:UpdateObjectEncryption", Body::none, kAbsent},
    {"GetObjectTorrent", kGet, kObject, "torrent", "", "s3:GetObjectTorrent", Body::none, kAbsent},
    {"SelectObjectContent", kPost, kObject, "select", "", "s3:GetObject", Body::none, kAbsent},
    {"WriteGetObjectResponse", kPost, kObject, "", "x-amz-request-route", "s3-object-lambda:WriteGetObjectResponse",
     Body::none, kAbsent},
});
// clang-format on

consteval bool no_two_operations_answer_the_same_request() {
  for (std::size_t i = 0; i < kOperations.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      const Operation& a = kOperations[i];
      const Operation& b = kOperations[j];
      if (a.method == b.method && a.scope == b.scope && a.subresource == b.subresource && a.header == b.header)
        return false;
      if (a.name == b.name) return false;
    }
  }
  return true;
}
static_assert(no_two_operations_answer_the_same_request());

// Fallbacks for requests that match no row. They are not S3 operations, and appear only in the log and the metrics.
constexpr Operation kNotImplemented = {"NotImplemented", Verb::unknown, Scope::service, "", "",
                                       "s3:None",        Body::none,    not_implemented};
constexpr Operation kMethodNotAllowed = {"MethodNotAllowed", Verb::unknown, Scope::service,    "", "",
                                         "s3:None",          Body::none,    method_not_allowed};
constexpr Operation kPreflight = {"Preflight", Verb::options, Scope::service, "", "",  "s3:None",
                                  Body::none,  preflight,     nullptr,        {}, true};

}  // namespace

std::span<const Operation> operations() { return kOperations; }

bool is_absent(const Operation& operation) {
  return operation.handle == kAbsent || (operation.handle == kPutSetting && !is_stored_setting(operation.subresource));
}
bool is_of_unset_setting(const Operation& operation) {
  return (operation.handle == kGetSetting || operation.handle == kDeleteSetting) &&
         !is_stored_setting(operation.subresource);
}
bool is_implemented(const Operation& operation) { return !is_absent(operation) && !is_of_unset_setting(operation); }

const Operation& not_implemented_operation() { return kNotImplemented; }
const Operation& method_not_allowed_operation() { return kMethodNotAllowed; }
const Operation& preflight_operation() { return kPreflight; }

}  // namespace firn::gateway
