# Import from any S3 store. See docs/internals/decisions/0058.
firn_library(import
  SOURCES
    bucket_pass.cpp
    bucket_pass.h
    buckets.cpp
    buckets.h
    digests.h
    encryption.cpp
    estimate.cpp
    importer.cpp
    key_sync.cpp
    report.cpp
    responses.cpp
    session.cpp
    settings.cpp
    settings.h
    source.cpp
    transfer.cpp
  HEADERS
    include/firn/import/encryption.h
    include/firn/import/estimate.h
    include/firn/import/importer.h
    include/firn/import/key_sync.h
    include/firn/import/report.h
    include/firn/import/responses.h
    include/firn/import/session.h
    include/firn/import/source.h
    include/firn/import/transfer.h
  DEPS base hash gateway jobs lifecycle_rules metadata_client objects outbound
  LINKS pugixml::pugixml
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
