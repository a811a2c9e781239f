# The toolchain file of the presets `locked` and `optimized`: glibc, the C++ library, Rust and every other library come
# from the packages of deploy/release/conda-forge.lock, and none from the build machine. ./dev installs them.

if(NOT CMAKE_HOST_SYSTEM_PROCESSOR STREQUAL "x86_64")
  return()  # The lock has no libraries for arm64, which uses Debian's.
endif()

cmake_path(SET prefix NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../build/conda-linux-64)
if(NOT EXISTS ${prefix}/installed)
  message(FATAL_ERROR "The locked libraries are missing. Run: python3 deploy/release/conda_forge.py install")
endif()
set(FIRN_LOCKED_PREFIX ${prefix} CACHE INTERNAL "The locked packages. deploy/debian/target.py reads this.")
set(CMAKE_SYSROOT ${prefix}/x86_64-conda-linux-gnu/sysroot)
file(GLOB gcc_folder ${prefix}/lib/gcc/x86_64-conda-linux-gnu/*)
set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${gcc_folder})
# The run path serves the build tree. ./dev dist replaces it.
set(CMAKE_EXE_LINKER_FLAGS_INIT "-fuse-ld=lld -Wl,--disable-new-dtags,-rpath,${prefix}/lib")

set(CMAKE_PREFIX_PATH ${prefix})
set(CMAKE_FIND_ROOT_PATH ${prefix})
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(PKG_CONFIG_EXECUTABLE /bin/false)  # It would report the build machine's libraries.

set(FIRN_CARGO ${prefix}/bin/cargo)
set(FIRN_RUST_LOCKED_ENV RUSTC=${prefix}/bin/rustc CC=${prefix}/bin/x86_64-conda-linux-gnu-gcc
                         "CFLAGS=--sysroot=${CMAKE_SYSROOT}" CARGO_TARGET_X86_64_UNKNOWN_LINUX_GNU_LINKER=cc)
