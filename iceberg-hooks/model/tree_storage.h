#pragma once

#include <boost/json/storage_ptr.hpp>

namespace firn::iceberg {

/// Memory for the tree of a large document. Each commit copies and frees such a tree, which has 40 allocations for each
/// snapshot. This storage cuts them from larger blocks, and frees a block with its last allocation.
///
/// Threads: any. Memory: a value that outlives its neighbours keeps their block of 32 KiB, so small trees must not use
/// it.
boost::json::storage_ptr large_tree_storage();

}  // namespace firn::iceberg
