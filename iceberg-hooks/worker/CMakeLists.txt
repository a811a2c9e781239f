# The tasks and messages that firnd and the worker share.
firn_library(iceberg_tasks
  SOURCES
    protocol/row_map.cpp
    protocol/varint.h
  HEADERS
    protocol/include/firn/iceberg/row_map.h
    protocol/include/firn/iceberg/worker_tasks.h
  INCLUDE_DIR protocol/include
  DEPS base iceberg_format
  PUBLIC_LINKS Boost::json
  PCH_FROM services)

if(FIRN_FUZZ)
  return()
endif()

# The only target that may link Arrow.
firn_tool(firn-table-worker
  SOURCES
    program/host.h
    program/main.cpp
    program/position_deletes.h
    program/rewrite.h
  DEPS base iceberg_format iceberg_tasks
  LINKS Arrow::arrow Arrow::compute Arrow::parquet Boost::json Roaring::roaring xxHash::headers
  PCH
    <algorithm> <map> <memory> <optional> <span> <string> <unordered_map> <variant> <vector>
    <arrow/api.h> <arrow/compute/api.h> <arrow/io/api.h> <parquet/arrow/reader.h> <parquet/arrow/schema.h>
    <parquet/arrow/writer.h> <parquet/metadata.h> <parquet/statistics.h>
    <boost/asio/awaitable.hpp> <boost/json/value.hpp> <fmt/format.h>)
target_include_directories(firn-table-worker PRIVATE program)
set_target_properties(firn-table-worker PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${FIRN_WORKER_DIR}
  BUILD_WITH_INSTALL_RPATH ON
  INSTALL_RPATH $ORIGIN)
set_source_files_properties(program/main.cpp PROPERTIES COMPILE_DEFINITIONS FIRN_VERSION="${PROJECT_VERSION}")
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/program/rewrite/CMakeLists.txt)
  add_subdirectory(program/rewrite)
endif()
