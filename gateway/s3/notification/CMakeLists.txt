target_sources(firn_gateway PRIVATE
  bucket_watch.cpp
  bucket_watch.h
  document.cpp
  document.h
  handlers.cpp
  handlers.h
  listen.cpp
  read_events.cpp
  read_events.h)
