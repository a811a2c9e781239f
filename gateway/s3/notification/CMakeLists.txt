target_sources(firn_gateway PRIVATE
  handlers.cpp
  handlers.h)
