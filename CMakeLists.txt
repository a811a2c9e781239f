cmake_minimum_required(VERSION 4.4)

# CXX or -DCMAKE_CXX_COMPILER names another compiler. cmake/CheckCompiler.cmake tests it.
if(NOT CMAKE_CXX_COMPILER AND "$ENV{CXX}" STREQUAL "")
  find_program(CMAKE_CXX_COMPILER NAMES clang++-22 clang++-19 clang++ c++ REQUIRED)
endif()
project(firn VERSION 0.5.0 LANGUAGES CXX DESCRIPTION "Distributed S3-compatible object store")

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)

option(FIRN_PCH "Use precompiled headers (off where clang-tidy reads the compile commands)" ON)
option(FIRN_TESTS "Build the unit tests (on in the presets)" OFF)
option(FIRN_FUZZ "Build the fuzz targets; needs clang" OFF)
set(FIRN_PROFILE "" CACHE STRING "The stage of a profile-guided build with clang: empty, generate or use")
set(FIRN_SANITIZER "" CACHE STRING "Sanitizers for the whole tree: empty, address or thread")

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
string(COMPARE NOTEQUAL ${CMAKE_BUILD_TYPE} Debug optimised)
option(FIRN_UNITY "Compile the sources of a target in batches, which halves a build" ${optimised})

include(Toolchain)
include(CheckCompiler)
include(Profile)
include(Warnings)
include(Dependencies)
if(NOT FIRN_FUZZ)
  include(Arrow)
endif()
include(Layers)
include(Tests)

if(FIRN_TESTS)
  enable_testing()
endif()

# The order is the order of the layers: lowest first.
foreach(module base base/minio_features base/outbound erasure base/config volume metadata objects gateway cluster/jobs
               cluster/placement cluster/maintenance cluster cluster/tracing lifecycle/change_log identity identity/kms
               lifecycle/tiers lifecycle lifecycle/events identity/audit replication iceberg-hooks cluster/node
               cluster/backup admin console tools tests bench)
  if(EXISTS ${CMAKE_SOURCE_DIR}/${module}/CMakeLists.txt)  # The Docker build has no tests and no bench.
    add_subdirectory(${module})
  endif()
endforeach()

firn_profile_data_path()
include(Install)
