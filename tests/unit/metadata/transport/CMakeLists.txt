# Nodes of one process that talk over loopback.
firn_test(metadata_transport_test OWN_BINARY
  SOURCES
    call_proof_test.cpp
    peer_listener_test.cpp
    peer_transport_test.cpp
    snapshot_transfer_test.cpp
    transport_rig.cpp
    transport_rig.h
  DEPS metadata
  PRIVATE_OF metadata_transport
  SUPPORT peer_certificates)
