firn_test_support(volume_client_support
  SOURCES
    fake_cluster.cpp
    fake_cluster.h
    fake_drive.cpp
    fake_drive.h
  DEPS base erasure
  PRIVATE_OF volume_client)

firn_test(volume_client_test
  SOURCES
    admission_test.cpp
    cluster_map_test.cpp
    degraded_read_test.cpp
    extent_read_test.cpp
    extent_write_test.cpp
    failing_write_test.cpp
    other_sets_test.cpp
    read_health_test.cpp
    removal_test.cpp
    repair_test.cpp
    slow_drive_test.cpp
    stripe_test.cpp
  PRIVATE_OF volume_client
  SUPPORT volume_client_support)
