#include "firn/replication/retirement.h"

namespace firn::replication {

// SKELETON
jobs::Job retirement_job(const Services&) {
  return {.name = "site-retirement",
          .scope = jobs::Scope::group_leader,
          .step = [](jobs::Run&) -> Task<jobs::Outcome> { co_return jobs::Outcome{}; },
          .fenced = false};
}

}  // namespace firn::replication
