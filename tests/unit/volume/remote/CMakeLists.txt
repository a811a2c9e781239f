# A drive on a simulated disk, served to a second runtime over loopback; between them a relay that fails as told.
firn_test(volume_remote_test
  SOURCES
    busy_drive_test.cpp
    frame_test.cpp
    handshake_test.cpp
    man_in_the_middle_test.cpp
    remote_drive_test.cpp
    remote_failure_test.cpp
    remote_rig.cpp
    remote_rig.h
  DEPS volume_remote
  PRIVATE_OF volume
  SUPPORT volume_drive_rig peer_certificates)
