# The job runner: schedule, status, metrics and fencing of background jobs.
firn_library(jobs
  SOURCES
    attempt.cpp
    attempt.h
    job_metrics.cpp
    job_metrics.h
    runner.cpp
    schedule.h
    status.cpp
    worker.cpp
    worker.h
    brake.cpp
  HEADERS
    include/firn/jobs/brake.h
    include/firn/jobs/job.h
    include/firn/jobs/passes.h
    include/firn/jobs/records.h
    include/firn/jobs/runner.h
    include/firn/jobs/status.h
    include/firn/jobs/trusted_time.h
  DEPS base metadata_client volume_client
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
