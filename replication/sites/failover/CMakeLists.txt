target_sources(firn_replication PRIVATE
  calls.cpp)
