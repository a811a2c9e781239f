# Replication to any S3 store.
firn_library(push
  SOURCES
    batch.cpp
    destination.cpp
    pusher.cpp
    replica.cpp
    round.cpp
    round.h
    targets.cpp
    upload.cpp
  HEADERS
    include/firn/push/batch.h
    include/firn/push/destination.h
    include/firn/push/pusher.h
    include/firn/push/replica.h
    include/firn/push/targets.h
    include/firn/push/upload.h
  DEPS base hash changelog jobs metadata_client objects outbound push_rules
  LINKS pugixml::pugixml
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
