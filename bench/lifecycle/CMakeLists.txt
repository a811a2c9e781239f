firn_tool(expiry_bench SOURCES expiry_bench.cpp DEPS base lifecycle metadata)
firn_show_private_headers(expiry_bench "lifecycle;metadata")
set_target_properties(expiry_bench PROPERTIES
  EXCLUDE_FROM_ALL ON
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)
