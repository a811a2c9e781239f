target_sources(firn_gateway PRIVATE
  skeleton.cpp)
