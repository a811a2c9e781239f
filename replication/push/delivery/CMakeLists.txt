# Replication to any S3 store.
firn_library(push
  SOURCES
    pusher.cpp
  HEADERS
    include/firn/push/pusher.h
  DEPS base hash changelog jobs metadata_client objects outbound push_rules
  LINKS pugixml::pugixml
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
