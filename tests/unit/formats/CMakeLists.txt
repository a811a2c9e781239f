# The generator reads all sources of the product, so it runs in every build. It takes a fraction of a second.
find_program(FIRN_PYTHON python3 REQUIRED)
set(product ${CMAKE_CURRENT_BINARY_DIR}/product_formats.cpp)
add_custom_target(product_formats
  COMMAND ${FIRN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/generate.py ${CMAKE_SOURCE_DIR} ${product}
  BYPRODUCTS ${product})
# It has thousands of functions that run once, and the precompiled header does not fit -O0.
set_source_files_properties(${product} PROPERTIES
  COMPILE_OPTIONS -O0
  SKIP_PRECOMPILE_HEADERS ON
  SKIP_UNITY_BUILD_INCLUSION ON)

# A binary of its own: it sees the private headers of most modules.
firn_test(formats_test OWN_BINARY
  SOURCES describe.cpp describe.h encoding_test.cpp facts.cpp facts.h formats_test.cpp metadata_samples.cpp
    samples.cpp samples.h ${product}
  SUPPORT metadata_typed_state temp_directory
  PRIVATE_OF bucket_backup events gateway iceberg_pins iceberg_remote iceberg_scheduler iceberg_tasks identity kms lifecycle_rules maintenance
    metadata metadata_transport push_rules replication tier_mover volume volume_wire)
target_include_directories(formats_test PRIVATE .)
add_dependencies(formats_test product_formats)
