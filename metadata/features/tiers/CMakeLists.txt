target_sources(firn_metadata PRIVATE
  check.cpp
  moves.cpp
  queries.cpp
  recovery.cpp
  requests.cpp
  restores.cpp
  tier_objects.cpp
  tier_references.cpp
  tier_references.h
  tier_rows.cpp
  tier_rows.h)
target_sources(firn_metadata_client PRIVATE content_id.cpp)
