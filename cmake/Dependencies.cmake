# Every library from outside, each as an imported target. Modules name these in LINKS.
#
#   Boost::headers Boost::json  Uring::uring  Isal::isal  RocksDB::rocksdb  OpenSSL::SSL OpenSSL::Crypto
#   xxHash::xxhash xxHash::headers  protobuf::libprotobuf  pugixml::pugixml  CLI11::CLI11  spdlog::spdlog  prometheus-cpp::core
#   grpc::grpc++  yaml-cpp::yaml-cpp  GTest::gtest GTest::gtest_main GTest::gmock  Threads::Threads  CURL::libcurl
#   RdKafka::rdkafka  Hiredis::hiredis  Argon2::argon2  Zip::zip  Ldap::ldap Ldap::lber

set(CMAKE_FIND_PACKAGE_PREFER_CONFIG ON)
set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)
find_package(Boost 1.81.0 CONFIG REQUIRED COMPONENTS headers json)
find_package(spdlog REQUIRED)
find_package(pugixml REQUIRED)
find_package(CLI11 REQUIRED)
find_package(yaml-cpp REQUIRED)
find_package(Protobuf REQUIRED)
set(CMAKE_FIND_PACKAGE_PREFER_CONFIG OFF)
find_package(OpenSSL 3.0 REQUIRED)
if(FIRN_TESTS)
  find_package(GTest REQUIRED)
endif()
if(NOT TARGET yaml-cpp::yaml-cpp)
  add_library(yaml-cpp::yaml-cpp ALIAS yaml-cpp)
endif()

# Libraries without a CMake package of their own: a header and a library, both required.
function(firn_find_library target header)
  cmake_parse_arguments(A "" "LIBRARY" "" ${ARGN})
  find_path(${A_LIBRARY}_INCLUDE_DIR ${header} REQUIRED)
  find_library(${A_LIBRARY}_LIBRARY ${A_LIBRARY} REQUIRED)
  mark_as_advanced(${A_LIBRARY}_INCLUDE_DIR ${A_LIBRARY}_LIBRARY)
  add_library(${target} UNKNOWN IMPORTED GLOBAL)
  set_target_properties(${target} PROPERTIES IMPORTED_LOCATION ${${A_LIBRARY}_LIBRARY})
  # A system directory must not be named again as -isystem: it would move ahead of the compiler's own.
  if(NOT ${A_LIBRARY}_INCLUDE_DIR IN_LIST CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES)
    target_include_directories(${target} SYSTEM INTERFACE ${${A_LIBRARY}_INCLUDE_DIR})
  endif()
endfunction()

firn_find_library(Uring::uring liburing.h LIBRARY uring)
firn_find_library(Isal::isal isa-l/erasure_code.h LIBRARY isal)
firn_find_library(CURL::libcurl curl/curl.h LIBRARY curl)
firn_find_library(RdKafka::rdkafka librdkafka/rdkafka.h LIBRARY rdkafka)
firn_find_library(Hiredis::hiredis hiredis/hiredis.h LIBRARY hiredis)
if(OPENSSL_VERSION VERSION_LESS 3.2)
  firn_find_library(Argon2::argon2 argon2.h LIBRARY argon2)
else()
  add_library(Argon2::argon2 INTERFACE IMPORTED GLOBAL)  # OpenSSL has the function.
endif()
firn_find_library(Ldap::ldap ldap.h LIBRARY ldap)
firn_find_library(Ldap::lber lber.h LIBRARY lber)
firn_find_library(Zip::zip zip.h LIBRARY zip)
firn_find_library(xxHash::xxhash xxhash.h LIBRARY xxhash)
firn_find_library(Roaring::roaring roaring/roaring.h LIBRARY roaring)
# RocksDB's archive, not its shared library: from that one, each comparison of two keys asks for its thread's counters by a
# call. An archive names nothing of what it needs.
firn_find_library(RocksDB::rocksdb rocksdb/db.h LIBRARY librocksdb.a)
find_package(ZLIB REQUIRED)
find_package(BZip2 REQUIRED)
firn_find_library(gflags::gflags gflags/gflags.h LIBRARY gflags)
firn_find_library(Snappy::snappy snappy.h LIBRARY snappy)
firn_find_library(LZ4::lz4 lz4.h LIBRARY lz4)
firn_find_library(ZSTD::zstd zstd.h LIBRARY zstd)
target_link_libraries(RocksDB::rocksdb INTERFACE gflags::gflags Snappy::snappy ZLIB::ZLIB BZip2::BZip2 LZ4::lz4 ZSTD::zstd
                                                 Threads::Threads ${CMAKE_DL_LIBS})
# Its own package would pull in the HTTP server and client of parts that are not used here.
firn_find_library(prometheus-cpp::core prometheus/registry.h LIBRARY prometheus-cpp-core)

# Nodes' metadata traffic. Debian's CMake package for gRPC needs one for protobuf, which Debian lacks.
if(Protobuf_DIR)
  find_package(gRPC CONFIG REQUIRED)
  add_library(grpc::grpc++ INTERFACE IMPORTED GLOBAL)
  target_link_libraries(grpc::grpc++ INTERFACE gRPC::grpc++ absl::log_globals absl::log_initialize absl::log_sink_registry)
  get_target_property(FIRN_GRPC_PLUGIN gRPC::grpc_cpp_plugin LOCATION)
else()
  firn_find_library(grpc::gpr grpc/support/time.h LIBRARY gpr)
  firn_find_library(grpc::grpc grpc/grpc.h LIBRARY grpc)
  firn_find_library(grpc::grpc++ grpcpp/grpcpp.h LIBRARY grpc++)
  firn_find_library(absl::synchronization absl/synchronization/mutex.h LIBRARY absl_synchronization)  # For gRPC's headers.
  target_link_libraries(grpc::grpc++ INTERFACE grpc::grpc grpc::gpr absl::synchronization)
  # Debian's Abseil includes <ciso646>, which has a #warning in newer versions of libstdc++.
  target_compile_options(grpc::grpc++ INTERFACE -Wno-cpp)
  find_program(FIRN_GRPC_PLUGIN grpc_cpp_plugin REQUIRED)
endif()

# Cargo checks the version of Rust, which metadata/raft/Cargo.toml names.
find_program(FIRN_CARGO cargo PATHS $ENV{HOME}/.cargo/bin)
if(NOT FIRN_CARGO)
  message(FATAL_ERROR "Firn needs cargo and rustc. See docs/operations/installing.md.")
endif()
set(FIRN_CARGO_ENV ${FIRN_RUST_LOCKED_ENV})

# xxHash compiled into the caller: XXH_INLINE_ALL, no library.
add_library(xxHash::headers INTERFACE IMPORTED GLOBAL)

# Asio and Beast, compiled once. Every target of ours links it (cmake/Layers.cmake).
add_library(firn_boost_asio STATIC ${CMAKE_SOURCE_DIR}/cmake/boost_asio.cpp ${CMAKE_SOURCE_DIR}/cmake/boost_asio_ssl.cpp)
set_target_properties(firn_boost_asio PROPERTIES UNITY_BUILD OFF)
target_link_libraries(firn_boost_asio PUBLIC Boost::headers OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
