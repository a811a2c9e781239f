#pragma once

#include <memory>

#include "firn/lifecycle/table_advisor.h"

namespace firn::objects {
class Store;
}

namespace firn::iceberg {

/// `store` must outlive the result.
std::unique_ptr<lifecycle::TableAdvisor> make_table_advisor(objects::Store& store);

}  // namespace firn::iceberg
