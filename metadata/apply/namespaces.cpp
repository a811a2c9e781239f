#include "apply/catalog.h"
#include "changes/catalog_changes.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

constexpr std::uint64_t kOutcomeLifetimeMs = 24 * 3'600'000ULL;

Result<> store_namespace(Context& context, BucketId bucket, const NamespaceName& levels, const Namespace& row) {
  kNamespaceRows.put(context.state, bucket, namespace_suffix(levels), row);
  return record_namespace(context, bucket, levels, &row);
}

/// From the top down, so that the change log has parents before their children.
Result<> create_ancestors(Context& context, BucketId bucket, const NamespaceName& levels) {
  for (auto end = levels.begin() + 1; end != levels.end(); ++end) {
    const NamespaceName ancestor(levels.begin(), end);
    TRY_LET(const auto existing, kNamespaceRows.get<Namespace>(context.state, bucket, namespace_suffix(ancestor)));
    if (!existing) TRY(store_namespace(context, bucket, ancestor, Namespace{.version = revision_of(context)}));
  }
  return {};
}

Result<> put_namespace(Context& context, const PutNamespace& put) {
  if (!query::is_valid_namespace(put.levels)) return invalid_name();
  const Namespace row{.properties = put.properties, .version = revision_of(context)};
  TRY(check_limit(encode(row).size(), kCatalogValueBytesMax, "bytes in a namespace's properties"));
  const Result<Namespace> existing = query::find_namespace(context.state, put.bucket, put.levels);
  const bool creates = put.expected_version == kAbsent;
  if (creates && existing) {
    return client_error(Errc::already_exists, "Namespace already exists: " + query::display_name(put.levels));
  }
  if (!existing && !(creates && existing.code() == Errc::no_such_namespace)) return existing.error();
  if (existing && existing->version != put.expected_version) return Errc::revision_mismatch;
  TRY(create_ancestors(context, put.bucket, put.levels));
  return store_namespace(context, put.bucket, put.levels, row);
}

Result<> drop_namespace(Context& context, const DropNamespace& drop) {
  TRY(query::find_namespace(context.state, drop.bucket, drop.levels));
  for (const ScopedRows& rows : {kNameRows, kNamespaceRows}) {
    TRY_LET(const bool any, rows.any(context.state, drop.bucket, within_namespace(drop.levels)));
    if (any) {
      return client_error(Errc::namespace_not_empty, "Namespace " + query::display_name(drop.levels) + " is not empty");
    }
  }
  kNamespaceRows.erase(context.state, drop.bucket, namespace_suffix(drop.levels));
  return record_namespace(context, drop.bucket, drop.levels, nullptr);
}

}  // namespace

extern const CommandType kPutNamespace = command_type<once<PutNamespace, put_namespace>>(2, always_grows);
extern const CommandType kDropNamespace = command_type<once<DropNamespace, drop_namespace>>(2, never_grows);

Result<std::optional<std::string>> begin_once(Context& context, BucketId bucket, const Idempotency& idempotency) {
  TRY(expect_bucket(context, bucket));
  if (idempotency.key.empty()) return std::optional<std::string>();
  TRY(check_limit(idempotency.key.size(), kIdempotencyKeyBytesMax, "bytes in an idempotency key"));
  TRY(check_limit(idempotency.outcome.size(), kOutcomeBytesMax, "bytes in a stored outcome"));
  const std::string key = kReceiptRows.key(bucket, receipt_suffix(Receipt::Kind::catalog, idempotency.key));
  TRY_LET(auto first, load<Receipt>(context.state, kReceiptRows.family, key));
  if (first) return std::optional(std::move(first->outcome));
  TRY(store_receipt(context, key, idempotency.outcome, kOutcomeLifetimeMs));
  return std::optional<std::string>();
}

Error invalid_name() {
  return client_error(Errc::invalid_argument, "A name has 1 to " + std::to_string(kCatalogNameBytesMax) +
                                                  " bytes and no control character. A namespace has 1 to " +
                                                  std::to_string(kNamespaceLevelsMax) + " levels.");
}

}  // namespace firn::metadata
