target_sources(firn_replication PRIVATE
  feed.cpp)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/feed.h)
