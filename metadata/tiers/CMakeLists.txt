target_sources(firn_metadata PRIVATE
  requests.cpp
  tier_references.cpp
  tier_references.h)
