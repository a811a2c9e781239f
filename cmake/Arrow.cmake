# Arrow C++ for firn-table-worker, from the pyarrow wheel: Arrow::arrow and Arrow::parquet.
# libparquet contains its own OpenSSL, so no program may link it together with the system's (decision 0041).

set(FIRN_ARROW_VERSION 27.0.0)
set(arrow_soversion 2700)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  set(arrow_platform manylinux_2_28_x86_64)
  set(arrow_sha256 0502f77ea3847a587be5733d53be2e6ddc5ebebea47e75bd0803b62fc2c0df94)
else()
  set(arrow_platform manylinux_2_28_aarch64)
  set(arrow_sha256 f31c4913cc787c483612727d6464d8925271902d5d54f508f05f04cb30d0b4a4)
endif()
set(arrow_name pyarrow-${FIRN_ARROW_VERSION}-cp311-cp311-${arrow_platform})

if(NOT "$ENV{XDG_CACHE_HOME}" STREQUAL "")
  set(default_cache $ENV{XDG_CACHE_HOME}/firn)
elseif(IS_DIRECTORY "$ENV{HOME}")
  set(default_cache $ENV{HOME}/.cache/firn)
else()
  set(default_cache ${CMAKE_BINARY_DIR}/downloads)
endif()
set(FIRN_DOWNLOAD_CACHE ${default_cache} CACHE PATH "Directory for unpacked downloads, shared between builds")
set(FIRN_ARROW_WHEEL "" CACHE FILEPATH "A local copy of ${arrow_name}.whl, for builds without a package index")

function(firn_check_pip usable python)
  execute_process(COMMAND ${python} -m pip --version RESULT_VARIABLE failed OUTPUT_QUIET ERROR_QUIET)
  if(failed)
    set(${usable} FALSE PARENT_SCOPE)
  endif()
endfunction()

# pip applies the machine's index, proxy and certificate settings.
function(firn_download_arrow directory)
  set(advice "Download ${arrow_name}.whl from PyPI and configure with -DFIRN_ARROW_WHEEL=PATH.")
  find_program(python NAMES python3 VALIDATOR firn_check_pip NO_CACHE)
  if(NOT python)
    message(FATAL_ERROR "Firn needs pip (python3-pip) to download Arrow. ${advice}")
  endif()
  message(STATUS "Downloading ${arrow_name}.whl")
  execute_process(
    COMMAND ${python} -m pip download --quiet --disable-pip-version-check --retries 5 --no-deps --only-binary :all:
            --platform ${arrow_platform} --python-version 3.11 --implementation cp --abi cp311 --dest ${directory}
            pyarrow==${FIRN_ARROW_VERSION}
    RESULT_VARIABLE failed)
  if(failed)
    message(FATAL_ERROR "pip could not download Arrow. ${advice}")
  endif()
endfunction()

# `root` appears by a rename, so an interrupted run leaves nothing that a later one would trust.
function(firn_unpack_arrow root)
  file(LOCK ${root}.lock GUARD FUNCTION)
  if(EXISTS ${root})
    return()
  endif()
  set(scratch ${root}.partial)
  file(REMOVE_RECURSE ${scratch})
  set(wheel ${FIRN_ARROW_WHEEL})
  if(NOT wheel)
    firn_download_arrow(${scratch})
    set(wheel ${scratch}/${arrow_name}.whl)
  endif()
  file(SHA256 ${wheel} found)
  if(NOT found STREQUAL arrow_sha256)
    message(FATAL_ERROR "${wheel} has SHA-256 ${found}, expected ${arrow_sha256}")
  endif()
  file(ARCHIVE_EXTRACT INPUT ${wheel} DESTINATION ${scratch}/files
    PATTERNS pyarrow/include pyarrow/libarrow.so.* pyarrow/libparquet.so.*
             pyarrow-${FIRN_ARROW_VERSION}.dist-info/licenses)
  file(RENAME ${scratch}/files ${root})
  file(REMOVE_RECURSE ${scratch})
endfunction()

set(arrow_root ${FIRN_DOWNLOAD_CACHE}/${arrow_name})
firn_unpack_arrow(${arrow_root})
set(FIRN_ARROW_LICENSE ${arrow_root}/pyarrow-${FIRN_ARROW_VERSION}.dist-info/licenses/LICENSE.txt)
set(FIRN_ARROW_NOTICE ${arrow_root}/pyarrow-${FIRN_ARROW_VERSION}.dist-info/licenses/NOTICE.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${FIRN_ARROW_LICENSE})  # The cache may be emptied.
# For the SBOM (deploy/debian/components.py).
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/arrow.json
  CONTENT [[{"version": "@FIRN_ARROW_VERSION@", "sha256": "@arrow_sha256@", "root": "@arrow_root@"}]] @ONLY)

# The build tree has the layout of an installation: the worker and its libraries are in ../lib/firn from firnd.
set(FIRN_WORKER_DIR ${CMAKE_BINARY_DIR}/lib/firn)
file(MAKE_DIRECTORY ${FIRN_WORKER_DIR})
function(firn_import_arrow target library)
  set(name lib${library}.so.${arrow_soversion})
  if(NOT EXISTS ${FIRN_WORKER_DIR}/${name})
    file(CREATE_LINK ${arrow_root}/pyarrow/${name} ${FIRN_WORKER_DIR}/${name} COPY_ON_ERROR)
  endif()
  add_library(${target} SHARED IMPORTED GLOBAL)
  set_target_properties(${target} PROPERTIES IMPORTED_LOCATION ${FIRN_WORKER_DIR}/${name} IMPORTED_SONAME ${name})
  target_include_directories(${target} SYSTEM INTERFACE ${arrow_root}/pyarrow/include)
endfunction()
firn_import_arrow(Arrow::arrow arrow)
firn_import_arrow(Arrow::parquet parquet)
