# The web console. bundle.py builds the program in web/ with the manual, and writes a source file that embeds both.
set(bundle_dir ${CMAKE_CURRENT_BINARY_DIR}/bundle)
add_custom_command(
  OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/embedded_files.cpp
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/bundle.py ${CMAKE_CURRENT_SOURCE_DIR}/web ${PROJECT_SOURCE_DIR}/docs
          ${bundle_dir} ${CMAKE_CURRENT_BINARY_DIR}/embedded_files.cpp
  DEPENDS bundle.py
  DEPFILE ${bundle_dir}/inputs.d
  COMMENT "Bundling the web console"
  VERBATIM)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/embedded_files.cpp PROPERTIES
  COMPILE_OPTIONS -fno-lto  # Link-time optimization would separate the embedded files from their users.
  SKIP_PRECOMPILE_HEADERS ON
  SKIP_UNITY_BUILD_INCLUSION ON)

firn_library(console
  SOURCES
    ${CMAKE_CURRENT_BINARY_DIR}/embedded_files.cpp
    server/allowed.cpp
    server/allowed.h
    server/embedded_files.h
    server/files.cpp
    server/files.h
    server/folders.cpp
    server/folders.h
    server/handler.cpp
    server/needs.cpp
    server/needs.h
    server/oidc_sign_in.cpp
    server/oidc_sign_in.h
    server/own_keys.cpp
    server/own_keys.h
    server/reach.cpp
    server/reach.h
    server/writers.cpp
    server/writers.h
  HEADERS
    server/include/firn/console/handler.h
  INCLUDE_DIR server/include
  PRIVATE_DIRS server
  DEPS base federation gateway iam_api identity ldap metadata_client policy
  LINKS Boost::json
  PCH_FROM services)

include(GNUInstallDirs)
install(FILES ${bundle_dir}/files/THIRD-PARTY.txt DESTINATION ${CMAKE_INSTALL_DOCDIR} RENAME console-third-party.txt)
