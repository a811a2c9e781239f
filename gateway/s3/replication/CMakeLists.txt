target_sources(firn_gateway PRIVATE
  document.cpp
  document.h
  handlers.cpp
  handlers.h
  progress.cpp
  status_header.cpp
  status_header.h)
