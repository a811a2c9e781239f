# The IAM policy language. No I/O.
firn_library(policy
  SOURCES
    built_in.cpp
    compiled_policy.h
    condition.cpp
    condition.h
    minio_document.cpp
    minio_policy.cpp
    named_resources.cpp
    parse.cpp
    pattern.cpp
    pattern.h
    policy.cpp
    review.cpp
    s3_actions.h
    statement.h
  HEADERS
    include/firn/policy/minio_actions.h
    include/firn/policy/named_resources.h
    include/firn/policy/policy.h
    include/firn/policy/scoped_actions.h
  DEPS base
  LINKS Boost::json
  PCH_FROM services)
