#include "firn/changelog/trim_job.h"

namespace firn::changelog {

// SKELETON
jobs::Job trim_job(std::chrono::seconds) {
  return {.name = "change-log", .step = [](jobs::Run&) -> Task<jobs::Outcome> { co_return jobs::Outcome{}; }};
}

}  // namespace firn::changelog
