# The HTTP client for all requests to other systems. See docs/decisions/0045.
firn_library(outbound
  SOURCES
    address_rule.cpp
    address_rule.h
    client.cpp
    event_loop.cpp
    event_loop.h
    resolver.cpp
    resolver.h
    transfer.cpp
    transfer.h
    url.cpp
  HEADERS
    include/firn/outbound/client.h
    include/firn/outbound/url.h
  DEPS base
  LINKS CURL::libcurl Boost::json  # Boost::json only to match the precompiled headers.
  PCH_FROM services)
