firn_test(maintenance_test
  SOURCES
    maintenance_rig.cpp
    maintenance_rig.h
    orphan_sweeper_test.cpp
    reclaimer_test.cpp
    repairer_test.cpp
  SUPPORT gateway_fakes temp_directory volume_client_support
  PRIVATE_OF maintenance)
