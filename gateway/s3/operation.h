#pragma once

#include <cstdint>
#include <string_view>

#include "s3/request.h"

namespace firn::gateway {

/// The level of the namespace that an operation addresses.
enum class Scope : std::uint8_t { service, bucket, object };

/// How the session treats the request body before and while the handler runs.
enum class Body : std::uint8_t {
  none,      ///< The handler reads nothing; the session drains or closes.
  document,  ///< Small XML, read by the handler with `read_document` under its limit.
  stream,    ///< Object bytes.
};

/// The rights that the request's head can ask for, beyond the operation's action: s3/further_rights.h.
enum class Further : std::uint8_t {
  none,
  contents,      ///< To read the object.
  new_object,    ///< To set the tags, the ACL and the lock in its headers.
  new_bucket,    ///< To set the lock and the ownership in its headers. The handler checks the ACL.
  quota,         ///< To clear the quota that would end with the bucket.
  notification,  ///< To list the bucket, as a principal of the default account.
  replication,   ///< To read every object, and to add a replication target.
};

/// The rights to another object that the request names.
enum class SourceRights : std::uint8_t { none, read, read_and_delete };

/// The part of a request that remains if no policy allows its action: s3/fallbacks.h.
enum class Fallback : std::uint8_t {
  none,
  usable_buckets,  ///< The list has only the buckets that the caller may use.
  folder,          ///< A listing of "raw" becomes one of "raw/".
  marker,          ///< An empty object "raw/" is created if it is missing.
  missing_key,     ///< NoSuchKey, for a caller who may list the key.
  versions,        ///< The document may name only versions, which have their own action.
};

/// The callers to which an Allow can apply.
enum class Callers : std::uint8_t {
  all,
  owner,      ///< The account that owns the bucket.
  initiator,  ///< If an ACL allows it, the account that began the upload.
};

enum class BucketUse : std::uint8_t { uses, creates, deletes };

/// Everything but its action that sets an operation's authorisation apart.
struct AccessRules {
  Further further = Further::none;
  SourceRights source = SourceRights::none;
  Fallback fallback = Fallback::none;
  Callers callers = Callers::all;
  BucketUse bucket = BucketUse::uses;
  bool has_keys_in_body = false;   ///< The handler checks each key.
  bool has_document_keys = false;  ///< Its document gives condition keys for an existing object.
  bool is_local = false;           ///< It concerns only one site's state, so a replica accepts it.
};

/// One S3 operation: what the router, the authoriser, the body reader, the access log and the metrics need to know.
struct Operation {
  std::string_view name;  ///< As S3 spells it: also the metric label.
  Verb method;
  Scope scope;
  std::string_view
      subresource;          ///< Query parameter that selects it ("uploads"; "a&b": both); empty for the plain verb.
  std::string_view header;  ///< Header that selects it ("x-amz-copy-source"); empty for most.
  std::string_view action;  ///< IAM action checked before the handler runs.
  Body body;
  Task<Reply> (*handle)(Request&);
  Result<> (*validate)(const Request&) = nullptr;  ///< Optional checks of the head: see run_operation.
  AccessRules rules = {};
  bool unauthenticated = false;  ///< Needs no signature and no authorisation: CORS preflight and errors only.
};

inline bool is_read(const Operation& operation) {
  return operation.method == Verb::get || operation.method == Verb::head;
}

inline Scope scope_of(const Request& request) {
  if (request.bucket.empty()) return Scope::service;
  return request.key.empty() ? Scope::bucket : Scope::object;
}

/// Selects the request's row by method, scope, sub-resource and header. An unmatched request, including a write with an
/// unknown valueless parameter, gets NotImplemented or MethodNotAllowed, and never the plain verb's row.
const Operation& route(Verb method, Scope scope, const Query& query, const Fields& headers);

}  // namespace firn::gateway
