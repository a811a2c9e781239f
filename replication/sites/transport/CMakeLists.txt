target_sources(firn_replication PRIVATE
  bandwidth.h
  envelope.cpp
  envelope.h
  links.cpp
  links.h
  peers.cpp
  sealed_reader.h
  site_service.cpp)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/call_codec.h
  ../include/firn/replication/calls.h
  ../include/firn/replication/peers.h
  ../include/firn/replication/site_service.h)
