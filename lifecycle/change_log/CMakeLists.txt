# Follows and trims the buckets' change logs.
firn_library(changelog
  SOURCES
    follower.cpp
    trim_job.cpp
    trim_limits.cpp
    trim_limits.h
  HEADERS
    include/firn/changelog/dispatcher.h
    include/firn/changelog/follower.h
    include/firn/changelog/trim_job.h
  DEPS base jobs metadata_client
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
