target_sources(firn_metadata PRIVATE
  due_rows.cpp
  due_rows.h
  requests.cpp)
