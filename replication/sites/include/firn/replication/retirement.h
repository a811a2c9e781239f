#pragma once

#include "firn/jobs/job.h"
#include "firn/replication/services.h"

namespace firn::replication {

/// Empties retired buckets. One with locked versions, or with changes that no other site has, keeps these and becomes
/// the bucket NAME-returned-N.
jobs::Job retirement_job(const Services& services);

}  // namespace firn::replication
