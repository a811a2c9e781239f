#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/retired_buckets.h"
#include "rows/scoped.h"
#include "sites/bindings.h"

/// The rows of bindings and retired buckets, and the steps that their commands share.
namespace firn::metadata {

inline constexpr ScopedRows kBindingRows{Family::buckets, 'R'};     ///< No suffix: Binding
inline constexpr ScopedRows kRetirementRows{Family::buckets, 'G'};  ///< No suffix: Retirement
/// The version id's nonce, object key: empty. The version was created or changed after the fork.
inline constexpr ScopedRows kChangedVersionRows{Family::extents, 'G'};
inline constexpr ScopedRows kLostChangeRows{Family::extents, 'R'};  ///< sequence: LostChange

std::string encode(const Binding& row);
bool decode(std::string_view payload, Binding& row);
std::string encode(const Retirement& row);
bool decode(std::string_view payload, Retirement& row);
std::string encode(const LostChange& row);
bool decode(std::string_view payload, LostChange& row);

// bindings.cpp
Error site_conflict(std::string message);
/// Errc::no_such_bucket; site_conflict if the bucket has no binding.
Result<Binding> expect_binding(const Context& context, BucketId bucket);
Result<BoundBucket> with_head(const Reader& state, Binding binding);
/// Errc::no_such_bucket, also for a hidden bucket.
Result<Bucket> load_named_bucket(const Reader& state, BucketId bucket);
BucketAccess access_of(const Binding& binding);

/// These check data from another site. Errc::invalid_argument.
Result<> check_term(const Term& term);
Result<> check_terms(const std::vector<Term>& terms, const Position& head);

/// Logs a term, and adds it to the binding. The caller stores the binding.
Result<> append_term(Context& context, Binding& binding, Term term);
/// Continues the bucket's log from the source's position, and stores the binding with a new scan.
Result<> begin_sync(Context& context, Binding& binding, const SyncStart& start);
/// Removes the binding and the peers' consumers of a named bucket.
Result<> unbind(Context& context, Binding& binding);
/// Removes the consumers whose names begin with `prefix`, and trims one batch of the log.
Result<> remove_consumers(Context& context, BucketId bucket, std::string_view prefix);
/// These do not log the change.
void put_entry(Context& context, BucketId scope, std::string_view kind, std::string_view key, std::string value);
void erase_entry(Context& context, BucketId scope, std::string_view kind, std::string_view key);

// hidden_buckets.cpp
/// Retires the replica's shadow, if it has one. The caller stores `replica`.
Result<> discard_shadow(Context& context, Binding& replica);

}  // namespace firn::metadata
