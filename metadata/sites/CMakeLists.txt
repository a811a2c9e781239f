target_sources(firn_metadata PRIVATE
  bindings.h
  requests.cpp)
