target_sources(firn_metadata PRIVATE
  requests.cpp)
