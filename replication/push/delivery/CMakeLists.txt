# Replication to any S3 store.
firn_library(push
  SOURCES
    batch.cpp
    batch.h
    destination.cpp
    destination.h
    pusher.cpp
    replica.cpp
    replica.h
    round.cpp
    round.h
    targets.cpp
    upload.cpp
    upload.h
  HEADERS
    include/firn/push/pusher.h
    include/firn/push/targets.h
  DEPS base hash changelog jobs metadata_client objects outbound push_rules
  LINKS pugixml::pugixml
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
