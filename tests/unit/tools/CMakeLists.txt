firn_test(config_test
  SOURCES config_documentation_test.cpp config_test.cpp ellipses_test.cpp nodes_test.cpp
  DEPS config)

firn_test(settings_test
  SOURCES settings_sources_test.cpp settings_text_test.cpp
  SUPPORT temp_directory
  PRIVATE_OF config)

firn_test(server_test
  SOURCES absences_test.cpp admin_status_test.cpp balance_test.cpp banner_test.cpp changeover_test.cpp clocks_test.cpp cluster_map_change_test.cpp count_schedule_test.cpp departure_test.cpp drive_plan_test.cpp forming_test.cpp growing_cluster.h growth_test.cpp leaders_test.cpp leaving_test.cpp liveness_test.cpp
    map_change_test.cpp map_keeper_test.cpp map_metadata.h mover_test.cpp node_plan_test.cpp open_files_test.cpp placement_test.cpp replace_drive_test.cpp restore_mark_test.cpp root_credential_test.cpp shard_moves_test.cpp status_metrics_test.cpp unreadable_objects_test.cpp voters_test.cpp watched_volumes_test.cpp
    adoption_test.cpp
  SUPPORT gateway_fakes temp_directory volume_client_support
  PRIVATE_OF server)

firn_test(resource_test
  SOURCES cgroup_limits_test.cpp resource_plan_test.cpp
  PRIVATE_OF server)

firn_test(availability_test
  SOURCES availability_test.cpp growing_cluster.h
  PRIVATE_OF server)

firn_test(cli_test
  SOURCES cli_test.cpp
  SUPPORT temp_directory
  PRIVATE_OF cli)
