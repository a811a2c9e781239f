target_sources(firn_replication PRIVATE
  comparison.cpp
  comparison.h
  pages.cpp
  pages.h
  verification.cpp)
target_sources(firn_replication PUBLIC FILE_SET HEADERS FILES
  ../include/firn/replication/verification.h)
