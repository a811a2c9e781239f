target_sources(firn_replication PRIVATE
  identities.cpp)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/identities.h)
