# The places that hold metadata backups. `firn` links this library, and must not link the running node.
firn_library(backup_store
  SOURCES
    store/directory.cpp
    store/file.cpp
    store/location.cpp
    store/names.cpp
    store/s3.cpp
    store/stores.h
  HEADERS
    store/include/firn/backup/file.h
    store/include/firn/backup/names.h
    store/include/firn/backup/store.h
  INCLUDE_DIR store/include
  DEPS base outbound
  LINKS pugixml::pugixml
  PUBLIC_LINKS Boost::json
  PCH_FROM services)

# Scheduled and requested metadata backups. See docs/internals/decisions/0072.
firn_library(backup
  SOURCES
    service/ledger.cpp
    service/ledger.h
    service/schedule.cpp
    service/schedule.h
    service/service.cpp
    service/workspace.cpp
    service/workspace.h
  HEADERS
    service/include/firn/backup/service.h
  INCLUDE_DIR service/include
  DEPS base hash tls backup_store config cluster jobs maintenance metadata metadata_client node volume
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
