firn_test(server_test
  SOURCES banner_test.cpp
  SUPPORT temp_directory
  PRIVATE_OF server)

firn_test(cli_test
  SOURCES cli_test.cpp cli_progress_test.cpp recovery_plan_test.cpp
  SUPPORT temp_directory
  PRIVATE_OF cli)
