target_sources(firn_replication PRIVATE
  bodies.cpp
  bodies.h
  bucket_keys.cpp
  bucket_keys.h
  delta.cpp
  delta.h
  feed.cpp
  served_bucket.h)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/feed.h)
