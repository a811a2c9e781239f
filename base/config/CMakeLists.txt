# The settings of firnd: one table for command line, environment, file, help and documentation.
firn_library(config
  SOURCES
    src/command_line.cpp
    src/config.cpp
    src/console_settings.cpp
    src/console_settings.h
    src/ellipses.cpp
    src/env_file.cpp
    src/env_file.h
    src/literal.cpp
    src/literal.h
    src/load.cpp
    src/manual.cpp
    src/manual.h
    src/markdown.cpp
    src/minio.cpp
    src/minio.h
    src/nodes.cpp
    src/nodes.h
    src/paths.cpp
    src/paths.h
    src/quantities.cpp
    src/security.cpp
    src/security.h
    src/sources.cpp
    src/sources.h
    src/text.cpp
    src/text.h
    src/unused_variables.cpp
    src/unused_variables.h
    src/values.cpp
    src/values.h
    src/yaml_file.cpp
  HEADERS
    include/firn/config/backup.h
    include/firn/config/config.h
    include/firn/config/console.h
    include/firn/config/ellipses.h
    include/firn/config/quantities.h
    include/firn/config/services.h
    include/firn/config/setting_keys.h
    include/firn/config/settings.h
  DEPS base erasure
  LINKS CLI11::CLI11 yaml-cpp::yaml-cpp)
set_source_files_properties(src/command_line.cpp PROPERTIES COMPILE_DEFINITIONS FIRN_VERSION="${PROJECT_VERSION}")
