target_sources(firn_metadata PRIVATE
  change_log.cpp
  change_log.h
  requests.cpp)
