#include "query/table_claims.h"

#include <algorithm>

#include "typed/define.h"

namespace firn::metadata {
namespace {

Result<std::vector<TableClaim>> get_table_claims(const Reader& state, const GetTableClaims& asked) {
  std::vector<TableClaim> claims;
  for (const std::string& key : asked.keys) {
    TRY_LET(const TableClaim claim, query::table_claim(state, asked.bucket, key));
    claims.push_back(claim);
  }
  return claims;
}

}  // namespace

extern const QueryType kGetTableClaims = query_type<get_table_claims>(1, Snapshot::yes);

// SKELETON
Result<TableClaim> query::table_claim(const Reader&, BucketId, std::string_view) { return TableClaim::none; }

}  // namespace firn::metadata
