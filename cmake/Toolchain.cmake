# How every target is compiled and linked: language, code generation, launcher, linker.

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_COLOR_DIAGNOSTICS ON)

# Most of a source's cost is templates that every other source instantiates too. A batch needs up to 1 GiB.
# tools/dev/unity_names.py finds private names that would meet in a batch.
set(CMAKE_UNITY_BUILD ${FIRN_UNITY})
set(CMAKE_UNITY_BUILD_BATCH_SIZE 40)

# -g1 gives backtraces with lines and keeps objects, links and ccache small.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1 -DNDEBUG")
if(FIRN_SANITIZER)
  set(CMAKE_CXX_FLAGS_DEBUG "-O1 -g1")  # A report needs lines, not variables: these binaries are many and large as it is.
else()
  set(CMAKE_CXX_FLAGS_DEBUG "-O1 -g")
endif()

# One binary for every x86-64 server since 2009; loops that gain from more are dispatched at run time.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  # For this level clang would tune for Sandy Bridge, and rotate with SHLD, which is several times slower on AMD.
  add_compile_options(-march=x86-64-v2 -mtune=generic)
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
  # Compute as x86-64 does: arm64 defaults to an unsigned char and to fused multiply-add.
  add_compile_options(-fsigned-char -ffp-contract=off)
else()
  message(FATAL_ERROR "Firn supports x86-64 and arm64, not ${CMAKE_SYSTEM_PROCESSOR}")
endif()
add_compile_options(-fno-omit-frame-pointer -ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)

# Asio and Beast are compiled once, in cmake/boost_asio.cpp, not in every source: these must be the same everywhere.
add_compile_definitions(
  BOOST_ASIO_NO_DEPRECATED
  BOOST_ASIO_SEPARATE_COMPILATION
  BOOST_BEAST_SEPARATE_COMPILATION)

if(FIRN_SANITIZER)
  add_compile_options(-fsanitize=${FIRN_SANITIZER} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${FIRN_SANITIZER})
  add_compile_definitions(_GLIBCXX_ASSERTIONS)  # An empty optional read, a span left: memory that is there all the same.
endif()

find_program(FIRN_CCACHE ccache)
if(FIRN_CCACHE AND (NOT CMAKE_CXX_COMPILER_LAUNCHER OR CMAKE_CXX_COMPILER_LAUNCHER MATCHES "^[^;]*ccache$"))
  # With a base directory, ccache passes relative paths, which __FILE__ must not show.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR}
                                  sh ${CMAKE_SOURCE_DIR}/cmake/compile_cached.sh ${FIRN_CCACHE})
  file(RELATIVE_PATH way_to_sources ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR})
  if(way_to_sources)
    string(REGEX REPLACE "/$" "" way_to_sources ${way_to_sources})
    add_compile_options(-ffile-prefix-map=${way_to_sources}/=)
  endif()
endif()

# Link-time optimization and the cross-build need lld. Any other build also links without it, more slowly.
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=lld FIRN_HAS_LLD)
if(FIRN_HAS_LLD)
  add_link_options(-fuse-ld=lld)
endif()
add_link_options(-Wl,--as-needed)
