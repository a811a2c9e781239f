target_sources(firn_replication PRIVATE
  ../include/firn/replication/failover.h
  promotion.cpp
  selection.cpp
  selection.h
  switchover.cpp
  target_reads.cpp
  target_reads.h)
