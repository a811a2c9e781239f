# The toolchain file of the preset arm64: clang, and the sysroot of deploy/release/sysroot.py.

set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
cmake_path(SET CMAKE_SYSROOT NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../build/sysroot-arm64)
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(CMAKE_CXX_COMPILER_TARGET aarch64-linux-gnu)
set(CMAKE_CXX_FLAGS_INIT --gcc-toolchain=${CMAKE_SYSROOT}/usr)
set(CMAKE_EXE_LINKER_FLAGS_INIT -fuse-ld=lld)
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64-static -L ${CMAKE_SYSROOT})

# Code generators are the build machine's. Headers and libraries never are.
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)

# The sysroot has Debian's standard library, which only the same version of Debian's rustc can use.
set(FIRN_RUST_TARGET aarch64-unknown-linux-gnu)
set(FIRN_RUST_CROSS_ENV RUSTC=/usr/bin/rustc CARGO_ENCODED_RUSTFLAGS=--sysroot=${CMAKE_SYSROOT}/usr
                        TARGET_CC=clang-22 TARGET_CFLAGS=--sysroot=${CMAKE_SYSROOT})
