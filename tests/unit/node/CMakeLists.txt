firn_test(node_test
  SOURCES
    cgroup_limits_test.cpp
    changeover_test.cpp
    drive_plan_test.cpp
    node_plan_test.cpp
    open_files_test.cpp
    pack_rests_test.cpp
    replace_drive_test.cpp
    resource_plan_test.cpp
    restore_mark_test.cpp
    root_credential_test.cpp
  SUPPORT gateway_fakes temp_directory volume_client_support
  PRIVATE_OF node)
