target_sources(firn_metadata_client PRIVATE
  client.cpp
  commands.h)
target_sources(firn_metadata PRIVATE
  bindings.cpp
  bindings.h
  check.cpp
  hidden_buckets.cpp
  requests.cpp
  retirement.cpp
  roles.cpp
  site_rows.h)
