#include "lifecycle/due_rows.h"

namespace firn::metadata {

// SKELETON
Result<> make_due(Context&, BucketId, std::string_view) { return {}; }
Result<std::uint32_t> drop_due_rows(Context&, BucketId, std::uint32_t) { return 0U; }
Result<> check_due_rows(const Reader&, query::CheckReport&) { return {}; }

}  // namespace firn::metadata
