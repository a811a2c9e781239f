target_sources(firn_gateway PRIVATE
  bucket_default.h
  skeleton.cpp
  sse_headers.h)
