# Import from any S3 store.
firn_library(import
  SOURCES
    importer.cpp
  HEADERS
    include/firn/import/importer.h
  DEPS base hash gateway jobs metadata_client objects outbound
  LINKS pugixml::pugixml
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
