# Unit tests, one folder per module; the Python tests beside them are run by ./dev test.
if(FIRN_TESTS)
  # Tests are compiled with little optimisation, which halves their build time. The libraries under test keep theirs.
  if(CMAKE_BUILD_TYPE STREQUAL "Release")
    add_compile_options(-Og -g0)
  endif()
  firn_shared_headers(tests
    HEADERS
      <gmock/gmock.h> <gtest/gtest.h> <algorithm> <array> <chrono> <filesystem> <fstream> <functional> <map> <memory>
      <optional> <string> <thread> <vector> <boost/asio/awaitable.hpp> <boost/asio/io_context.hpp>
      <boost/asio/steady_timer.hpp> <boost/asio/thread_pool.hpp> <boost/asio/use_awaitable.hpp> <firn/base/wait_on.h>
    LINKS GTest::gmock)
  foreach(module base hash erasure config volume metadata gateway jobs placement maintenance cluster node admin tools
                 policy identity cipher)
    add_subdirectory(unit/${module})
  endforeach()
  add_subdirectory(unit/outbound)
  add_subdirectory(unit/iceberg_format)
  add_subdirectory(unit/iceberg_model)
  add_subdirectory(unit/iceberg_catalog)
  add_subdirectory(unit/iceberg_pins)
  add_subdirectory(unit/iceberg_stitch)
  add_subdirectory(unit/iceberg_worker)
  foreach(module versions changelog lifecycle tier_store tier_mover events iceberg_tiering sites replay)
    add_subdirectory(unit/${module})
  endforeach()
  add_subdirectory(simulation)  # After unit: it uses their ordered map.
endif()
if(FIRN_FUZZ)
  add_subdirectory(fuzz)
endif()
