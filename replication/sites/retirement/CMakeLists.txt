target_sources(firn_replication PRIVATE
  retirement.cpp)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/retirement.h)
