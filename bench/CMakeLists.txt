# Built by hand or by bench/run.py, never by `all`.
firn_tool(checksum_bench SOURCES micro/checksum_bench.cpp DEPS base hash erasure)
firn_tool(take_floor SOURCES micro/take_floor.cpp DEPS base erasure)
firn_tool(scale_bench SOURCES micro/scale_bench.cpp micro/parts.h DEPS base metadata metadata_client volume volume_client)
firn_tool(growth_bench SOURCES micro/growth_bench.cpp micro/parts.h DEPS base metadata metadata_client)
firn_tool(versions_bench SOURCES micro/versions_bench.cpp micro/parts.h DEPS base metadata metadata_client)
firn_tool(map_bench SOURCES micro/map_bench.cpp micro/parts.h DEPS base metadata cluster)
firn_show_private_headers(map_bench "metadata;cluster")
set(micro_benches checksum_bench take_floor scale_bench growth_bench versions_bench map_bench)
if(FIRN_TESTS)  # The cluster in one process is the unit tests'.
  firn_tool(consensus_bench
    SOURCES micro/consensus_bench.cpp micro/parts.h ${CMAKE_SOURCE_DIR}/tests/unit/metadata/test_cluster.cpp
    DEPS base metadata
    LINKS metadata_test_support)
  list(APPEND micro_benches consensus_bench)
endif()
set_target_properties(${micro_benches} PROPERTIES
  EXCLUDE_FROM_ALL ON
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)
add_subdirectory(lifecycle)

# The harness's own tests: its figures, and the generator's patterns and signatures. Nothing is timed.
if(FIRN_TESTS)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME bench_run_test COMMAND ${Python3_EXECUTABLE} -m unittest discover --start-directory tests --top-level-directory .
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  find_program(GO_EXECUTABLE go)
  add_test(NAME bench_load_test COMMAND ${GO_EXECUTABLE} test ./... WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/load)
  # With a cold cache, Go compiles its standard library first. `./dev test` only parses the generator's sources.
  set_tests_properties(bench_load_test PROPERTIES LABELS slow TIMEOUT 900)
  find_program(GOFMT_EXECUTABLE gofmt)
  add_test(NAME bench_load_syntax_test COMMAND ${GOFMT_EXECUTABLE} -e -l . WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/load)
  set_tests_properties(bench_run_test bench_load_syntax_test PROPERTIES LABELS unit TIMEOUT 300)
endif()
