target_sources(firn_gateway PRIVATE
  bucket_default.cpp
  bucket_default.h
  sse_headers.cpp
  sse_headers.h)
