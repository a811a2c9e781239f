target_sources(firn_replication PRIVATE
  peers.cpp
  site_service.cpp)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/peers.h
  ../include/firn/replication/calls.h
  ../include/firn/replication/site_service.h)
