target_sources(firn_replication PRIVATE
  membership.cpp
  reconciler.cpp
  site_set.cpp)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/site_set.h
  ../include/firn/replication/summary.h
  ../include/firn/replication/reconciler.h)
