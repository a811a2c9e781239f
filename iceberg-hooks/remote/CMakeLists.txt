# Tables of other Iceberg REST catalogs. See docs/internals/decisions/0045.
firn_library(iceberg_remote
  SOURCES
    eligibility.cpp
    eligibility.h
    listing.cpp
    listing.h
    registry.cpp
    registry.h
    remote_catalogs.cpp
    remote_table.cpp
    remote_table.h
    responses.cpp
    responses.h
    session.cpp
    session.h
  HEADERS
    include/firn/iceberg/remote_catalogs.h
  DEPS base iceberg_access iceberg_model iceberg_pins metadata_client objects outbound
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
