firn_test(admin_test
  SOURCES
    admin_status_test.cpp
    causes_test.cpp
    count_schedule_test.cpp
    route_table_test.cpp
    status_metrics_test.cpp
  SUPPORT gateway_fakes temp_directory volume_client_support
  PRIVATE_OF admin)
