#include "bucket_services.h"

#include <utility>

#include "firn/changelog/trim_job.h"
#include "firn/iceberg/table_advisor.h"
#include "firn/jobs/runner.h"
#include "firn/objects/store.h"

namespace firn::server {

BucketServices::BucketServices(Runtime& runtime, objects::Store& store, const config::Config& config,
                               std::function<bool()> clock_is_right)
    : change_log_age_max_(config.change_log_age_max),
      tiers_(runtime, store.metadata()),
      mover_(runtime, store, tiers_,
             {.day = config.lifecycle_day,
              .delete_after = config.tier_delete_after,
              .sweep_period = config.tier_sweep_period}),
      advisor_(iceberg::make_table_advisor(store, config.tables.automatic)),
      lifecycle_(runtime, store, mover_, *advisor_,
                 {.day = config.lifecycle_day, .clock_is_right = std::move(clock_is_right)}),
      notifier_(runtime, store, config.region) {
  store.set_tier_source(&tiers_);
}

void BucketServices::add_jobs(jobs::Runner& runner) {
  runner.add(changelog::trim_job(change_log_age_max_));
  mover_.start(runner);
  lifecycle_.start(runner);
  notifier_.start(runner);
}

void BucketServices::stop() {
  notifier_.stop();
  tiers_.stop();
}

}  // namespace firn::server
