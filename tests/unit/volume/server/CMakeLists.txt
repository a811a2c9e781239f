# The simulated disk and a drive on it.
firn_test_support(volume_drive_rig
  SOURCES drive_rig.cpp drive_rig.h sim_disk.cpp sim_disk.h
  PRIVATE_OF volume)

firn_test(volume_drive_test
  SOURCES
    drive_crash_test.cpp
    drive_directory_test.cpp
    drive_fault_test.cpp
    drive_full_test.cpp
    drive_growth_test.cpp
    drive_scrub_test.cpp
    drive_space_test.cpp
    drive_sync_test.cpp
    drive_test.cpp
  PRIVATE_OF volume
  SUPPORT volume_drive_rig)

firn_test(volume_format_test
  SOURCES
    async_condition_test.cpp
    format_test.cpp
    index_test.cpp
    open_segment_test.cpp
    segment_table_test.cpp
  PRIVATE_OF volume
  SUPPORT volume_drive_rig)

firn_test(volume_index_scan_test
  SOURCES index_scan_test.cpp
  SUPPORT temp_directory
  PRIVATE_OF volume)

# On the file system that holds the temporary directory.
firn_test(volume_uring_test
  SOURCES uring_disk_test.cpp
  PRIVATE_OF volume
  SUPPORT volume_drive_rig)
