#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "auth/credentials.h"
#include "auth/signing_time.h"
#include "firn/base/sigv4.h"
#include "s3/request.h"

namespace firn::gateway {

/// How the signer ordered the values of a repeated query parameter. AWS sorts them; MinIO's Go clients do not.
enum class ValueOrder : std::uint8_t { sorted, as_sent };

/// The signed parts of a request, as the client sent them. Views into the request's head.
struct RequestToSign {
  std::string_view method;
  std::string_view raw_path;
  std::string_view raw_query;
  const Query& query;
  const Fields& headers;
  std::string_view host_bucket = {};  ///< The bucket that the host names; empty in path style.
  ValueOrder value_order = ValueOrder::sorted;
};

/// Which spelling of the path the client signed: S3 re-encodes the decoded key, some clients sign what they send.
enum class PathSpelling : std::uint8_t { reencoded, as_sent };

/// Appends Signature V4's canonical request. S3's rules: the path is encoded once and never normalised; X-Amz-Signature
/// is left out of the query. `signed_headers` is the client's list ("host;x-amz-date"); a header that is named but was
/// not sent counts as empty. False when the result would exceed kCanonicalBytesMax.
[[nodiscard]] bool append_canonical_request(std::string& out, const RequestToSign& request,
                                            std::string_view signed_headers, std::string_view payload_hash,
                                            PathSpelling spelling);

/// A head is at most 32 KiB and encoding at most triples it; more only comes from a list naming a header many times.
inline constexpr std::size_t kCanonicalBytesMax = 128 * 1024;

using sigv4::CredentialScope;
using sigv4::derive_signing_key;
using sigv4::sign;
using sigv4::SigningKey;

/// Nothing when the form is wrong or the last part is not "aws4_request". The region may be empty.
std::optional<CredentialScope> parse_scope(std::string_view text);

inline void append_string_to_sign(std::string& out, const SigningTime& time, std::string_view scope,
                                  std::string_view canonical_request) {
  sigv4::append_string_to_sign(out, time.text(), scope, canonical_request);
}

/// Signing keys in use, by credential, day and region: a key costs four HMACs, half the price of checking a signature.
///
/// Threads: one each (`for_this_thread`). Memory: kEntries keys of about 150 bytes; a full cache is emptied.
class SigningKeyCache {
 public:
  static SigningKeyCache& for_this_thread();
  const SigningKey* find(std::uint64_t credential_id, const CredentialScope& scope) const;
  /// Call only after a valid signature, so that unauthenticated clients cannot evict keys.
  void remember(std::uint64_t credential_id, const CredentialScope& scope, const SigningKey& key);

 private:
  /// One credential uses one region and, around midnight, two days.
  static constexpr std::size_t kEntries = 16'384;
  /// Clients choose the region's name.
  static constexpr std::size_t kScopeBytesMax = 128;
  struct Entry {
    std::uint64_t credential_id = 0;
    std::string scope;
    SigningKey key;
  };
  std::unordered_map<std::uint64_t, Entry> entries_;  // By a hash of the credential and the scope.
};

}  // namespace firn::gateway
