// The metadata check of bindings and retired buckets.
#include "changes/change_rows.h"
#include "query/checker.h"
#include "sites/site_rows.h"

namespace firn::metadata {
namespace {

using Role = Binding::Role;

class SiteCheck : query::Checker {
 public:
  using Checker::Checker;

  Result<> run() {
    TRY(each(kBindingRows.family, kBindingRows.prefix(),
             [&](std::string_view key, std::string_view value) { return check_binding(key, value); }));
    for (const ScopedRows& rows : {kRetirementRows, kChangedVersionRows, kLostChangeRows}) {
      TRY(each(rows.family, rows.prefix(),
               [&](std::string_view key, std::string_view value) { return check_retired(rows.family, key, value); }));
    }
    return {};
  }

 private:
  Result<> check_retired(Family family, std::string_view key, std::string_view value) {
    TRY(unseal(family, key, value));
    TRY_LET(const auto binding, load_binding(state_, ScopedRows::scope_of(key)));
    expect(binding && binding->role == Role::retired, "row of a bucket that is not retired", key);
    return {};
  }

  Result<> check_binding(std::string_view key, std::string_view value) {
    TRY_LET(const Binding binding, unseal_row<Binding>(kBindingRows.family, key, value));
    TRY_LET(const bool exists, has(Family::buckets, keys::bucket_by_id(binding.bucket)));
    expect(exists && key == kBindingRows.key(binding.bucket), "binding belongs to no bucket", key);
    TRY_LET(const LogHead head, load_head(state_, binding.bucket));
    expect(check_terms(binding.terms, head.position).has_value(), "binding has invalid terms", key);
    const Result<Bucket> named = load_named_bucket(state_, binding.bucket);
    if (!named && named.code() != Errc::no_such_bucket) return named.error();
    expect(binding.is_hidden() ? !named : named && named->name == binding.name && named->access == access_of(binding),
           "bucket's name or access does not match its binding", key);
    if (binding.role == Role::retired) {
      TRY_LET(const bool listed, has(kRetirementRows.family, kRetirementRows.key(binding.bucket)));
      expect(listed, "retired bucket is never emptied", key);
      return {};
    }
    expect(head.mode == (binding.role == Role::writer ? LogMode::writer : LogMode::replica),
           "change log's mode does not match the binding", key);
    if (binding.counterpart.value == 0 && binding.role != Role::shadow) return {};
    TRY_LET(const auto other, load_binding(state_, binding.counterpart));
    expect(other && other->counterpart == binding.bucket && other->role != Role::retired,
           "replica and shadow do not name each other", key);
    return {};
  }
};

}  // namespace

Result<> check_site_rows(const Reader& state, query::CheckReport& report) { return SiteCheck(state, report).run(); }

}  // namespace firn::metadata
