target_sources(firn_metadata_client PRIVATE
  scan_points.cpp)
target_sources(firn_metadata PRIVATE
  commands.cpp
  feed.cpp
  holes.cpp
  holes.h
  pieces.cpp
  pieces.h
  replica_versions.cpp
  replica_versions.h
  requests.cpp)
