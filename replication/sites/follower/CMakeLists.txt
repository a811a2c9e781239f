target_sources(firn_replication PRIVATE
  body_fetcher.cpp
  body_fetcher.h
  bucket_follower.cpp
  bucket_follower.h
  buffered_calls.cpp
  buffered_calls.h
  feed_reader.cpp
  feed_reader.h
  followers.cpp
  pipeline.cpp
  pipeline.h
  repair.cpp
  resources.cpp
  resources.h
  resync.h
  local_bytes.cpp
  local_bytes.h
  full_replica.cpp
  full_replica.h)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/followers.h
  ../include/firn/replication/repair.h)
