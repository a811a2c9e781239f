firn_library(iceberg_parquet
  SOURCES
    footer.cpp
    offset_index.cpp
    sequence_chunk.cpp
    thrift.cpp
  HEADERS
    include/firn/iceberg/parquet/fields.h
    include/firn/iceberg/parquet/footer.h
    include/firn/iceberg/parquet/offset_index.h
    include/firn/iceberg/parquet/sequence_chunk.h
    include/firn/iceberg/parquet/thrift.h
  DEPS base
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
