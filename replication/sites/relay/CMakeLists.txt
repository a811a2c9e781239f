target_sources(firn_replication PRIVATE
  relay.cpp
  relay_call.cpp
  relay_call.h
  relay_setting.cpp
  relay_setting.h)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/relay.h)
