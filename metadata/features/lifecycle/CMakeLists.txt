target_sources(firn_metadata PRIVATE
  due_index.cpp
  due_index.h
  due_queries.cpp
  due_rows.cpp
  due_rows.h
  expire.cpp
  requests.cpp)
