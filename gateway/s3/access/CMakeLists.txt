target_sources(firn_gateway PRIVATE
  new_object.h
  skeleton.cpp)
