# AWS's IAM and STS APIs.
firn_library(iam_api
  SOURCES
    skeleton.cpp
  HEADERS
    include/firn/iam_api/query_service.h
  DEPS base gateway identity policy
  LINKS Boost::json pugixml::pugixml
  PCH_FROM services)
