#include "changes/change_log.h"

namespace firn::metadata {

// SKELETON
Result<std::uint64_t> reserve_sequence(Context& context, BucketId) { return context.order.log_index; }
Result<> record_change(Context&, BucketId, Change, const Object*) { return {}; }
Result<> keep_for_consumers(Context&, BucketId, std::string_view, const Object&) { return {}; }
Result<std::uint32_t> drop_change_rows(Context&, BucketId, std::uint32_t) { return 0U; }
Result<> check_change_rows(const Reader&, query::CheckReport&) { return {}; }

}  // namespace firn::metadata
