#include "firn/iceberg/table_advisor.h"

namespace firn::iceberg {
namespace {

// SKELETON
class Advisor final : public lifecycle::TableAdvisor {
 public:
  Task<lifecycle::TableFindings> examine(const metadata::Bucket&, const lifecycle::Rules&) override {
    co_return lifecycle::TableFindings{};
  }
  Task<> rules_changed(const metadata::Bucket&) override { co_return Unit{}; }
};

}  // namespace

std::unique_ptr<lifecycle::TableAdvisor> make_table_advisor(objects::Store&) { return std::make_unique<Advisor>(); }

}  // namespace firn::iceberg
