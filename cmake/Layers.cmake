# Who may depend on whom. Reviewed like an API: a new edge needs a line in docs/internals/architecture.md.
set(ALLOW_EVERYWHERE base hash tls)
set(CLIENTS metadata_client volume_client)

set(ALLOW_base               "")
set(ALLOW_hash               "")
set(ALLOW_tls                "")
set(ALLOW_erasure            "")
set(ALLOW_minio_features     "")
set(ALLOW_config             erasure minio_features)

# The data path.
set(ALLOW_metadata_client    "")
set(ALLOW_volume_client      erasure)
set(ALLOW_volume_wire        erasure volume_client)
set(ALLOW_volume_remote      erasure volume_client volume_wire)
set(ALLOW_volume             erasure volume_client volume_wire)
set(ALLOW_metadata           metadata_client)
set(ALLOW_metadata_transport metadata)
set(ALLOW_objects            ${CLIENTS})
set(ALLOW_gateway            event_rules identity lifecycle_rules objects metadata_client minio_features policy push_rules)

# Identity and encryption.
set(ALLOW_policy             "")
set(ALLOW_identity           metadata_client policy)
set(ALLOW_federation         identity outbound policy)
set(ALLOW_ldap               identity jobs outbound)
set(ALLOW_iam_api            gateway identity ldap policy)
set(ALLOW_minio_admin        config gateway identity ldap lifecycle_rules metadata_client objects policy push_rules)
set(ALLOW_console            federation gateway iam_api identity ldap metadata_client policy)
set(ALLOW_kms                jobs metadata_client objects outbound)
set(ALLOW_audit              event_rules events gateway)

# The control plane. Only `node` starts the metadata and volume servers.
set(ALLOW_jobs               ${CLIENTS})
set(ALLOW_placement          erasure ${CLIENTS})
set(ALLOW_maintenance        ${ALLOW_placement} placement jobs)
set(ALLOW_cluster            ${ALLOW_maintenance} maintenance config metadata)
set(ALLOW_node               ${ALLOW_cluster} cluster objects volume volume_remote metadata_transport)
set(ALLOW_tracing            jobs outbound)
set(ALLOW_backup_store       outbound)
set(ALLOW_backup             ${ALLOW_node} node backup_store)
set(ALLOW_admin              ${ALLOW_node} node gateway iceberg_model iceberg_remote iceberg_scheduler
                             iceberg_system event_rules events import lifecycle lifecycle_rules outbound push push_rules replication
                             tier_mover tier_store federation identity kms ldap minio_admin policy backup backup_store
                             bucket_backup)

# Lifecycle, tiers and events.
set(ALLOW_changelog          jobs metadata_client)
set(ALLOW_tier_store         metadata_client objects outbound)
set(ALLOW_tier_mover         jobs metadata_client objects tier_store)
set(ALLOW_lifecycle_rules    metadata_client)
set(ALLOW_lifecycle          changelog jobs lifecycle_rules metadata_client objects tier_mover)
set(ALLOW_event_rules        metadata_client objects)
set(ALLOW_events             changelog event_rules jobs metadata_client objects outbound)

# Other sites and stores.
set(ALLOW_replication        gateway identity jobs metadata_client objects outbound)
set(ALLOW_push_rules         metadata_client outbound)
set(ALLOW_push               changelog jobs metadata_client objects outbound push_rules)
set(ALLOW_import             gateway jobs lifecycle_rules metadata_client objects outbound)
set(ALLOW_bucket_backup      changelog gateway iceberg_catalog iceberg_format iceberg_model iceberg_pins iceberg_scheduler
                             import jobs lifecycle_rules metadata_client objects outbound push push_rules)

# Tables.
set(ALLOW_iceberg_format     "")
set(ALLOW_iceberg_model      config iceberg_format)
set(ALLOW_iceberg_filter     iceberg_format iceberg_model)
set(ALLOW_iceberg_pins       iceberg_format iceberg_model jobs metadata_client objects)
set(TABLE_JOBS               iceberg_access iceberg_filter iceberg_format iceberg_model iceberg_pins metadata_client
                             objects)
set(ALLOW_iceberg_planning   ${TABLE_JOBS})
set(ALLOW_iceberg_catalog    ${TABLE_JOBS} gateway iceberg_planning identity jobs policy)
set(ALLOW_iceberg_access     iceberg_format iceberg_model iceberg_pins metadata_client objects)

set(ALLOW_iceberg_parquet    "")
set(ALLOW_iceberg_stitch     ${TABLE_JOBS} iceberg_parquet)

set(ALLOW_iceberg_tasks      iceberg_format)
set(ALLOW_iceberg_worker     ${TABLE_JOBS} iceberg_tasks)

set(ALLOW_iceberg_compaction ${TABLE_JOBS} iceberg_stitch iceberg_tasks iceberg_worker)

set(ALLOW_iceberg_cleanup    ${TABLE_JOBS})

set(ALLOW_iceberg_tiering    ${TABLE_JOBS} iceberg_cleanup lifecycle lifecycle_rules tier_mover)

set(ALLOW_outbound           "")
set(ALLOW_iceberg_remote     ${TABLE_JOBS} outbound)

set(ALLOW_iceberg_scheduler  ${TABLE_JOBS} config gateway iceberg_catalog iceberg_cleanup iceberg_compaction iceberg_planning
                             iceberg_remote iceberg_tiering jobs lifecycle_rules)

set(ALLOW_iceberg_system     ${TABLE_JOBS} gateway iceberg_catalog iceberg_scheduler iceberg_tasks iceberg_worker identity jobs)

# The programs without their `main`.
set(ALLOW_server             ${ALLOW_admin} admin audit changelog console iam_api iceberg_catalog iceberg_pins
                             iceberg_tasks iceberg_tiering tracing)  # tools/firnd
set(ALLOW_cli                backup_store config gateway iceberg_model node objects outbound) # tools/firn

# `all` does not build this, `./dev test` does: every module links from its declared DEPS alone.
add_custom_target(firn_layers)

# A module library, firn_<name>, alias firn::<name>.
#
#   firn_library(volume_client
#     SOURCES client/stripe.cpp client/stripe.h        every source, and every private header, by hand
#     HEADERS client/include/firn/volume/client.h      the public headers; all under INCLUDE_DIR
#     DEPS base erasure                                our modules; they must be allowed above
#     LINKS xxHash::xxhash                             outside libraries (cmake/Dependencies.cmake), private
#     PUBLIC_LINKS Boost::json                         outside libraries that the public headers show
#     INCLUDE_DIR client/include                       root of the public headers, default `include`
#     PRIVATE_DIRS client                              further roots of private headers; the folder itself is always one
#     PCH <boost/asio.hpp> <string>                    precompile these
#     PCH_FROM core)                                   or share what another module precompiles
function(firn_library name)
  cmake_parse_arguments(A "" "INCLUDE_DIR;PCH_FROM" "SOURCES;HEADERS;DEPS;LINKS;PUBLIC_LINKS;PRIVATE_DIRS;PCH" ${ARGN})
  firn_check_arguments(${name} "${A_UNPARSED_ARGUMENTS}")
  if(NOT DEFINED ALLOW_${name})
    message(FATAL_ERROR "layering: ${name} has no line in cmake/Layers.cmake")
  endif()
  foreach(dep IN LISTS A_DEPS)
    if(NOT dep IN_LIST ALLOW_${name} AND NOT dep IN_LIST ALLOW_EVERYWHERE)
      message(FATAL_ERROR "layering: ${name} may not depend on ${dep} (cmake/Layers.cmake)")
    endif()
  endforeach()
  firn_reject_own_targets(${name} ${A_LINKS} ${A_PUBLIC_LINKS})
  if(NOT A_INCLUDE_DIR)
    set(A_INCLUDE_DIR include)
  endif()

  add_library(firn_${name} STATIC ${A_SOURCES})
  add_library(firn::${name} ALIAS firn_${name})
  if(A_HEADERS)
    target_sources(firn_${name} PUBLIC FILE_SET HEADERS BASE_DIRS ${A_INCLUDE_DIR} FILES ${A_HEADERS})
  endif()
  set(private_dirs ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR})
  foreach(dir IN LISTS A_PRIVATE_DIRS)
    cmake_path(ABSOLUTE_PATH dir BASE_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    list(APPEND private_dirs ${dir})
  endforeach()
  target_include_directories(firn_${name} PRIVATE ${private_dirs})  # Nobody else sees private headers.
  list(TRANSFORM A_DEPS PREPEND firn::)
  target_link_libraries(firn_${name}
    PUBLIC ${A_DEPS} ${A_PUBLIC_LINKS} Boost::headers Threads::Threads
    PRIVATE ${A_LINKS} firn_boost_asio $<BUILD_INTERFACE:firn_warnings>)
  set_target_properties(firn_${name} PROPERTIES
    VERIFY_INTERFACE_HEADER_SETS ON
    FIRN_PRIVATE_DIRS "${private_dirs}"
    FIRN_PRIVATE_LINKS "${A_LINKS}")
  firn_precompile(firn_${name} "${A_PCH}" "${A_PCH_FROM}")
  firn_check_layer(${name})
endfunction()

# Every symbol of the module resolves from its DEPS alone: an undeclared module called through a hand-written
# declaration fails to link here. (Every public header compiles alone: CMake's own all_verify_interface_header_sets.)
function(firn_check_layer name)
  file(GENERATE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/${name}_links.cpp CONTENT "int main() {}\n")
  add_executable(${name}_links EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/${name}_links.cpp)
  set_target_properties(${name}_links PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/layers)
  target_link_libraries(${name}_links PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,firn_${name}>)
  add_dependencies(firn_layers ${name}_links)
endfunction()

# A binary of tools/: build/<preset>/bin/<name>. Tools may link every module, the servers among them.
#   firn_tool(firnd SOURCES … DEPS volume metadata gateway LINKS CLI11::CLI11 PCH_FROM services)
function(firn_tool name)
  cmake_parse_arguments(A "" "PCH_FROM" "SOURCES;DEPS;LINKS;PCH" ${ARGN})
  firn_check_arguments(${name} "${A_UNPARSED_ARGUMENTS}")
  add_executable(${name} ${A_SOURCES})
  firn_link_program(${name} "${A_DEPS}" "${A_LINKS}")
  firn_precompile(${name} "${A_PCH}" "${A_PCH_FROM}")
endfunction()

# Precompiles headers that several targets share by PCH_FROM <name>. They must all have the compile definitions of LINKS.
#   firn_shared_headers(services HEADERS <vector> <boost/json/value.hpp> LINKS Boost::json)
function(firn_shared_headers name)
  cmake_parse_arguments(A "" "" "HEADERS;LINKS" ${ARGN})
  firn_check_arguments(${name} "${A_UNPARSED_ARGUMENTS}")
  if(NOT FIRN_PCH)
    return()
  endif()
  file(GENERATE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/${name}_headers.cpp CONTENT "")
  add_library(firn_${name} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${name}_headers.cpp)
  target_link_libraries(firn_${name} PRIVATE ${A_LINKS} firn_boost_asio firn_warnings)
  firn_precompile(firn_${name} "${A_HEADERS}" "")
endfunction()

# --- shared by the functions above ---

function(firn_check_arguments name unparsed)
  if(unparsed)
    message(FATAL_ERROR "${name}: unknown arguments: ${unparsed}")
  endif()
endfunction()

function(firn_reject_own_targets name)
  foreach(link IN LISTS ARGN)
    if(link MATCHES "^firn(::|_)")
      message(FATAL_ERROR "layering: ${name} links ${link} past DEPS")
    endif()
  endforeach()
endfunction()

function(firn_link_program name modules links)
  list(REMOVE_ITEM modules "")
  list(REMOVE_ITEM links "")
  list(REMOVE_DUPLICATES modules)
  list(TRANSFORM modules PREPEND firn::)
  target_link_libraries(${name} PRIVATE ${modules} ${links} firn_boost_asio firn_warnings)
endfunction()

# A private header may include what its module links privately.
function(firn_show_private_headers name modules)
  foreach(module IN LISTS modules)
    get_target_property(dirs firn_${module} FIRN_PRIVATE_DIRS)
    get_target_property(links firn_${module} FIRN_PRIVATE_LINKS)
    target_include_directories(${name} PUBLIC ${dirs})
    if(links)
      target_link_libraries(${name} PUBLIC ${links})
    endif()
  endforeach()
endfunction()

function(firn_precompile target headers from)
  if(NOT FIRN_PCH)
    return()
  endif()
  # Under a sanitizer, the tests and the upper layers take longer to optimise than to run. A target must have the
  # optimisation level of its precompiled header.
  set(unoptimised gateway services tests)
  string(REGEX REPLACE "^firn_" "" name ${target})
  if(FIRN_SANITIZER AND (name IN_LIST unoptimised OR from IN_LIST unoptimised))
    target_compile_options(${target} PRIVATE -O0)
  endif()
  # Inlining causes a quarter of the compile time. Outside the data path, only small functions are worth it.
  set(less_inlined services tests)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND (name IN_LIST less_inlined OR from IN_LIST less_inlined))
    target_compile_options(${target} PRIVATE "SHELL:-mllvm -inline-threshold=60" "SHELL:-mllvm -inlinehint-threshold=120")
  endif()
  if(headers)
    target_precompile_headers(${target} PRIVATE ${headers})
  elseif(from)
    target_precompile_headers(${target} REUSE_FROM firn_${from})
  endif()
endfunction()
