firn_test(placement_test
  SOURCES
    balance_test.cpp
    cluster_map_change_test.cpp
    map_change_test.cpp
    placement_test.cpp
  PRIVATE_OF placement)
