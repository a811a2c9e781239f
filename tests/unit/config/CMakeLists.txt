firn_test(config_test
  SOURCES config_documentation_test.cpp config_test.cpp ellipses_test.cpp nodes_test.cpp
  DEPS config)

firn_test(settings_test
  SOURCES settings_sources_test.cpp settings_text_test.cpp
  SUPPORT temp_directory
  PRIVATE_OF config)
