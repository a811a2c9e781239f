#pragma once

#include <string>
#include <string_view>

#include "s3/request.h"

/// The behaviour of a bucket with MinIO's dialect: docs/operations/from-minio.md.
namespace firn::gateway {

/// False if the request has not loaded that bucket, or if it does not exist.
bool has_minio_dialect(const Request& request, std::string_view bucket);
inline bool has_minio_dialect(const Request& request) { return has_minio_dialect(request, request.bucket); }

/// The key that `sent` names in the request's bucket. Call it before a right to that key is decided.
Result<std::string> stored_key(const Request& request, std::string sent);

/// Rewrites the key and the query of a request to such a bucket, so that they mean to Firn what they mean to MinIO.
Result<> translate_from_minio(Request& request);

/// Whether the ACL of a new object in the request's bucket is accepted, and has no effect.
bool ignores_acls(const Request& request);

/// The content type of an upload that names none. MinIO takes it from the key's extension for a form and for an empty
/// header. Otherwise it is empty.
std::string_view guessed_type(const Request& request);

}  // namespace firn::gateway
