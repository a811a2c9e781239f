# A cluster in one thread, from a seed: docs/internals/simulation.md.
firn_test(simulation_test OWN_BINARY
  SOURCES
    clients.cpp clients.h
    cluster.cpp cluster.h
    drive.cpp drive.h
    faults.cpp faults.h
    fsck_test.cpp
    give_up_test.cpp
    history.cpp history.h
    log_group.cpp log_group.h
    network.cpp network.h
    node.cpp node.h
    node_client.cpp node_client.h
    node_log.cpp node_log.h
    wakeup.h
    operator.cpp operator.h
    restarts_test.cpp
    restore_test.cpp
    simulation.cpp simulation.h
    simulation_test.cpp
    trace.h
    virtual_time.cpp virtual_time.h
    world.h
  DEPS objects volume_client
  SUPPORT metadata_test_support
  PRIVATE_OF metadata maintenance cluster node
  LABELS simulation
  TIMEOUT 1800)
