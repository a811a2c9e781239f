# OpenID Connect providers and Open Policy Agent.
firn_library(federation
  SOURCES
    skeleton.cpp
  HEADERS
    include/firn/federation/federation.h
  DEPS base identity outbound policy
  LINKS Boost::json Cjose::cjose
  PCH_FROM services)
