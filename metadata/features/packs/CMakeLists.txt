target_sources(firn_metadata PRIVATE
  pack_rows.cpp
  pack_rows.h
  queries.cpp
  requests.cpp
  requests.h)
