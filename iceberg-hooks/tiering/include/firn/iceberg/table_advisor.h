#pragma once

#include <memory>

#include "firn/lifecycle/table_advisor.h"

namespace firn::objects {
class Store;
}

namespace firn::iceberg {

/// `store` must outlive the result. `automatic` says whether this node runs table jobs without a request.
std::unique_ptr<lifecycle::TableAdvisor> make_table_advisor(objects::Store& store, bool automatic);

}  // namespace firn::iceberg
