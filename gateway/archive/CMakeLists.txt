target_sources(firn_gateway PRIVATE
  download.cpp
  download.h
  entry_names.cpp
  entry_names.h
  inner_requests.cpp
  inner_requests.h
  selection.cpp
  selection.h
  zip_format.cpp
  zip_format.h)
