# Rejects a compiler that miscompiles coroutines as g++ 12 does. Firn would build with it, and then corrupt its memory.

if(NOT FIRN_COMPILER_PASSED)
  try_run(check_status check_compiled SOURCES ${CMAKE_SOURCE_DIR}/cmake/check_coroutines.cpp NO_CACHE
          CXX_STANDARD 23 COMPILE_OUTPUT_VARIABLE check_errors RUN_OUTPUT_VARIABLE check_output)
  set(compiler "${CMAKE_CXX_COMPILER} (${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION})")
  set(advice "Use clang 19 or later: run cmake --fresh with -DCMAKE_CXX_COMPILER=clang++-22.")
  if(NOT check_compiled)
    message(FATAL_ERROR "${compiler} cannot build cmake/check_coroutines.cpp. ${advice}\n${check_errors}")
  elseif(NOT check_status EQUAL 0)
    message(FATAL_ERROR "${compiler} miscompiles temporaries in expressions with co_await. ${advice}\n${check_output}")
  endif()
  set(FIRN_COMPILER_PASSED ON CACHE INTERNAL "The compiler passed cmake/check_coroutines.cpp")
endif()
