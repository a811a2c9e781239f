firn_test(cluster_test
  SOURCES
    absences_test.cpp
    adoption_test.cpp
    availability_test.cpp
    stop_rules_test.cpp
    clocks_test.cpp
    codings_test.cpp
    departure_test.cpp
    drive_condition_test.cpp
    numbering_test.cpp
    forming_test.cpp
    growing_cluster.h
    growth_test.cpp
    leaders_test.cpp
    leaving_test.cpp
    liveness_test.cpp
    map_keeper_test.cpp
    map_metadata.h
    mover_test.cpp
    narrow_sets_test.cpp
    shard_moves_test.cpp
    voters_test.cpp
    watched_volumes_test.cpp
  SUPPORT gateway_fakes temp_directory volume_client_support
  PRIVATE_OF cluster)
