# Import from any S3 store. See docs/decisions/0058.
firn_library(import
  SOURCES
    bucket_pass.cpp
    bucket_pass.h
    buckets.cpp
    buckets.h
    encryption.cpp
    encryption.h
    estimate.cpp
    estimate.h
    importer.cpp
    key_sync.cpp
    key_sync.h
    report.cpp
    report.h
    responses.cpp
    responses.h
    session.cpp
    session.h
    settings.cpp
    settings.h
    source.cpp
    source.h
    transfer.cpp
    transfer.h
  HEADERS
    include/firn/import/importer.h
  DEPS base hash gateway jobs lifecycle_rules metadata_client objects outbound
  LINKS pugixml::pugixml
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
