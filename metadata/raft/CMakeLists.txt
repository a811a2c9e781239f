# The replicated log of a cluster: a Rust library behind a C ABI. What it needs is fetched once, as Cargo.lock says.

# One for all presets that have the same Rust compiler, because the build takes minutes.
set(raft_target ${CMAKE_SOURCE_DIR}/build/raft)
if(FIRN_LOCKED_PREFIX)
  set(raft_target ${FIRN_LOCKED_PREFIX}-raft)
endif()
set(raft_library ${raft_target}/release/libfirn_raft.a)
if(CMAKE_CROSSCOMPILING)
  set(raft_library ${raft_target}/${FIRN_RUST_TARGET}/release/libfirn_raft.a)
  list(APPEND FIRN_CARGO_ENV CARGO_BUILD_TARGET=${FIRN_RUST_TARGET} ${FIRN_RUST_CROSS_ENV})
endif()
set(cargo_options --release --locked --quiet)
if(FIRN_LOCKED_PREFIX OR CMAKE_CROSSCOMPILING)
  # The lock and Debian's sysroot bring their own Rust, which can be a few releases behind.
  list(APPEND cargo_options --ignore-rust-version)
endif()
file(GLOB raft_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/*.rs)

add_custom_command(
  OUTPUT ${raft_library}
  COMMAND ${CMAKE_COMMAND} -E env CARGO_TARGET_DIR=${raft_target} ${FIRN_CARGO_ENV} ${FIRN_CARGO} build ${cargo_options}
  # Cargo leaves what has not changed as old as it was.
  COMMAND ${CMAKE_COMMAND} -E touch ${raft_library}
  DEPENDS ${raft_sources} Cargo.toml Cargo.lock include/firn_raft.h
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  COMMENT "Building the Rust library firn_raft"
  VERBATIM)

set(raft_linkage STATIC)
if(FIRN_SANITIZER STREQUAL "thread")
  # ThreadSanitizer cannot see Rust's locks, so Rust's calls of memcpy and free look like races. Suppressing each
  # report is very slow. It can ignore the calls instead, but only those of a shared library.
  set(raft_shared ${CMAKE_CURRENT_BINARY_DIR}/libfirn_raft.so)
  add_custom_command(
    OUTPUT ${raft_shared}
    COMMAND ${CMAKE_CXX_COMPILER} -shared -fuse-ld=lld -Wl,-soname,libfirn_raft.so -Wl,--undefined-glob=firn_raft_*
            -o ${raft_shared} ${raft_library}
    DEPENDS ${raft_library}
    VERBATIM)
  set(raft_library ${raft_shared})
  set(raft_linkage SHARED)
endif()
add_custom_target(raft_build DEPENDS ${raft_library})

add_library(raft::raft ${raft_linkage} IMPORTED GLOBAL)
set_target_properties(raft::raft PROPERTIES
  IMPORTED_LOCATION ${raft_library}
  INTERFACE_INCLUDE_DIRECTORIES ${CMAKE_CURRENT_SOURCE_DIR}/include
  INTERFACE_LINK_LIBRARIES "Threads::Threads;${CMAKE_DL_LIBS};m;rt")  # Before glibc 2.34, librt has the aio functions.
add_dependencies(raft::raft raft_build)
