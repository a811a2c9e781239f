target_sources(firn_metadata PRIVATE
  key_versions.h
  requests.cpp)
