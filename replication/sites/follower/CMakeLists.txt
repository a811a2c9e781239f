target_sources(firn_replication PRIVATE
  followers.cpp)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/followers.h)
