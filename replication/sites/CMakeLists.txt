# Replication between Firn sites. See docs/internals/decisions/0054.
firn_library(replication
  HEADERS
    include/firn/replication/services.h
  DEPS base hash gateway identity jobs metadata_client objects outbound
  LINKS OpenSSL::Crypto ZSTD::zstd
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
add_subdirectory(control)
add_subdirectory(failover)
add_subdirectory(feed)
add_subdirectory(follower)
add_subdirectory(identity)
add_subdirectory(relay)
add_subdirectory(retirement)
add_subdirectory(transport)
add_subdirectory(verify)
