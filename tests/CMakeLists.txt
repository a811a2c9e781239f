# Unit tests, one folder per module; the Python tests beside them are run by ./dev test.
if(FIRN_TESTS)
  # Tests are compiled with little optimisation, which halves their build time. The libraries under test keep theirs.
  if(CMAKE_BUILD_TYPE STREQUAL "Release")
    add_compile_options(-O1 -g0)
  endif()
  firn_shared_headers(tests
    HEADERS
      <gmock/gmock.h> <gtest/gtest.h> <algorithm> <array> <chrono> <filesystem> <fstream> <functional> <map> <memory>
      <optional> <string> <thread> <vector> <boost/asio/awaitable.hpp> <boost/asio/io_context.hpp>
      <boost/asio/steady_timer.hpp> <boost/asio/thread_pool.hpp> <boost/asio/use_awaitable.hpp> <firn/base/wait_on.h>
    LINKS firn::base GTest::gmock)
  firn_test_support(test_main SOURCES unit/main.cpp DEPS base LINKS GTest::gmock)

  firn_test_binary(base_tests unit/base unit/hash unit/config unit/outbound unit/erasure)
  firn_test_binary(volume_tests unit/volume)
  firn_test_binary(metadata_tests unit/metadata unit/versions unit/replay unit/sites unit/tier_mover)
  firn_test_binary(gateway_tests unit/gateway unit/cipher)
  firn_test_binary(cluster_tests unit/jobs unit/placement unit/maintenance unit/cluster unit/node unit/admin unit/tools)
  firn_test_binary(feature_tests unit/policy unit/identity unit/changelog unit/lifecycle unit/tier_store unit/events)
  firn_test_binary(iceberg_tests unit/iceberg_format unit/iceberg_model unit/iceberg_catalog unit/iceberg_pins
                                 unit/iceberg_stitch unit/iceberg_worker unit/iceberg_tiering unit/iceberg_filter)
  firn_test_binary(table_job_tests unit/iceberg_jobs)  # Their private headers have names that the catalog's have too.
  add_subdirectory(unit/formats)
  add_subdirectory(simulation)
endif()
if(FIRN_FUZZ)
  add_subdirectory(fuzz)
endif()
