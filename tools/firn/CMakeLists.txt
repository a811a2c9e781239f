# The administration client: everything but `main` is a library, so that unit tests see it.
firn_library(cli
  SOURCES
    access.cpp
    access.h
    admin_client.cpp
    admin_client.h
    command_line.cpp
    command_line.h
    commands.cpp
    commands.h
    http_client.cpp
    http_client.h
    report.cpp
    report.h
    scrub.cpp
    scrub.h
    status_report.cpp
    table.cpp
    table.h
  DEPS base tls config gateway node
  LINKS CLI11::CLI11 pugixml::pugixml OpenSSL::SSL OpenSSL::Crypto
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
set_source_files_properties(command_line.cpp PROPERTIES COMPILE_DEFINITIONS FIRN_VERSION="${PROJECT_VERSION}")

firn_tool(firn
  SOURCES main.cpp
  DEPS base cli)
