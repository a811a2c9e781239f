# The HTTP and S3 clients for all requests to other systems. See docs/internals/decisions/0045 and 0051.
firn_library(outbound
  SOURCES
    address_rule.cpp
    client.cpp
    connections.cpp
    connections.h
    event_loop.cpp
    event_loop.h
    resolver.cpp
    resolver.h
    s3/chunked_body.cpp
    s3/chunked_body.h
    s3/credentials.cpp
    s3/credentials.h
    s3/responses.cpp
    s3/responses.h
    s3/s3_client.cpp
    s3/s3_options.cpp
    s3/signer.cpp
    shared_client.cpp
    transfer.cpp
    transfer.h
    url.cpp
  HEADERS
    include/firn/outbound/address_rule.h
    include/firn/outbound/client.h
    include/firn/outbound/s3_client.h
    include/firn/outbound/s3_options.h
    include/firn/outbound/session_cache.h
    include/firn/outbound/shared_client.h
    include/firn/outbound/signer.h
    include/firn/outbound/url.h
  DEPS base tls
  LINKS CURL::libcurl OpenSSL::SSL pugixml::pugixml Boost::json  # Boost::json only to match the precompiled headers.
  PCH_FROM services)
