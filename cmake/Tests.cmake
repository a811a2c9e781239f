# Unit tests and fuzz targets. They link modules as the programs of cmake/Layers.cmake do.

add_custom_target(firn_fuzzers)

# One gtest binary, build/<preset>/tests/<name>, for every firn_test in the folders. They share a unity build.
#   firn_test_binary(gateway_tests unit/gateway unit/cipher)
function(firn_test_binary name)
  add_executable(${name})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  target_compile_definitions(${name} PRIVATE FIRN_REPOSITORY="${CMAKE_SOURCE_DIR}")
  firn_link_program(${name} "" "test_main;GTest::gmock")
  firn_precompile(${name} "" tests)
  set(FIRN_TEST_BINARY ${name})
  foreach(folder IN LISTS ARGN)
    add_subdirectory(${folder})
  endforeach()
endfunction()

# One ctest entry, which runs the tests of SOURCES in a process of their own. Its report is tests/reports/<name>.xml.
#   firn_test(volume_shard_test SOURCES shard_test.cpp DEPS volume PRIVATE_OF volume LINKS xxHash::xxhash)
# PRIVATE_OF lets a unit test see a module's private headers, and links the module. LABELS replaces `unit`.
# OWN_BINARY builds a binary of this name, for a test that replaces functions of the C library or needs gRPC.
function(firn_test name)
  cmake_parse_arguments(A "OWN_BINARY" "TIMEOUT" "SOURCES;DEPS;LINKS;PRIVATE_OF;LABELS;SUPPORT" ${ARGN})
  firn_check_arguments(${name} "${A_UNPARSED_ARGUMENTS}")
  if(NOT A_LABELS)
    set(A_LABELS unit)
  endif()
  if(NOT A_TIMEOUT)
    set(A_TIMEOUT 300)  # Seconds. A unit test takes milliseconds; this only ends one that hangs.
  endif()
  if(FIRN_SANITIZER)
    math(EXPR A_TIMEOUT "${A_TIMEOUT} * 4")
  endif()
  set(binary ${FIRN_TEST_BINARY})
  if(A_OWN_BINARY)
    firn_test_binary(${name})
    set(binary ${name})
  endif()
  target_sources(${binary} PRIVATE ${A_SOURCES})
  firn_link_program(${binary} "${A_DEPS};${A_PRIVATE_OF}" "${A_SUPPORT};${A_LINKS}")
  firn_show_private_headers(${binary} "${A_PRIVATE_OF}")

  file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  list(TRANSFORM A_SOURCES PREPEND ${folder}/)
  list(JOIN A_SOURCES , sources)
  add_test(NAME ${name} WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}
    COMMAND ${binary} --sources=${sources} --gtest_output=xml:${CMAKE_BINARY_DIR}/tests/reports/${name}.xml)
  # ctest starts the tests with the highest COST first, so that no long one runs alone at the end.
  set_tests_properties(${name} PROPERTIES LABELS "${A_LABELS}" TIMEOUT ${A_TIMEOUT} COST ${A_TIMEOUT})
endfunction()

# What several test binaries share (a simulated disk, a cluster in one process): name it in firn_test's SUPPORT.
#   firn_test_support(sim_disk SOURCES sim_disk.cpp sim_disk.h DEPS volume PRIVATE_OF volume)
# SUPPORT names others that it builds on.
function(firn_test_support name)
  cmake_parse_arguments(A "" "" "SOURCES;DEPS;LINKS;PRIVATE_OF;SUPPORT" ${ARGN})
  firn_check_arguments(${name} "${A_UNPARSED_ARGUMENTS}")
  add_library(${name} STATIC ${A_SOURCES})
  target_include_directories(${name} PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
  set(modules ${A_DEPS} ${A_PRIVATE_OF})
  list(REMOVE_DUPLICATES modules)
  list(TRANSFORM modules PREPEND firn::)
  target_link_libraries(${name} PUBLIC ${modules} ${A_SUPPORT} PRIVATE ${A_LINKS} GTest::gtest firn_boost_asio firn_warnings)
  firn_show_private_headers(${name} "${A_PRIVATE_OF}")
  firn_precompile(${name} "" tests)
endfunction()

# A libFuzzer target, built by `./dev fuzz` alone.
#   firn_fuzzer(fuzz_http_target SOURCES http_target.cpp PRIVATE_OF gateway)
function(firn_fuzzer name)
  cmake_parse_arguments(A "" "" "SOURCES;DEPS;LINKS;PRIVATE_OF" ${ARGN})
  firn_check_arguments(${name} "${A_UNPARSED_ARGUMENTS}")
  if(NOT FIRN_FUZZ)
    return()
  endif()
  add_executable(${name} ${A_SOURCES})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  firn_link_program(${name} "${A_DEPS};${A_PRIVATE_OF}" "${A_LINKS}")
  firn_show_private_headers(${name} "${A_PRIVATE_OF}")
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  add_dependencies(firn_fuzzers ${name})
endfunction()
