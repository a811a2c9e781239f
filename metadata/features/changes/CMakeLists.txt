target_sources(firn_metadata PRIVATE
  catalog_changes.cpp
  catalog_changes.h
  change_hash.cpp
  change_hash.h
  change_log.cpp
  change_log.h
  change_rows.cpp
  change_rows.h
  check.cpp
  consumers.cpp
  queries.cpp
  requests.cpp
  trim.cpp
  trim.h)
