# The catalog's operations, and in rest/ the Iceberg REST API over them.
firn_library(iceberg_catalog
  SOURCES
    backoff.h
    caller.cpp
    catalog.cpp
    documents.cpp
    documents.h
    location_rights.cpp
    location_rights.h
    locations.cpp
    locations.h
    namespaces.cpp
    offload.h
    outcomes.cpp
    outcomes.h
    planner.cpp
    planner.h
    publisher.cpp
    publisher.h
    rebaser.cpp
    rebaser.h
    rest/call.cpp
    rest/call.h
    rest/delegation.cpp
    rest/errors.cpp
    rest/errors.h
    rest/handlers.h
    rest/idempotency.cpp
    rest/idempotency.h
    rest/namespace_handlers.cpp
    rest/rest_service.cpp
    rest/scan_handlers.cpp
    rest/scan_plans.cpp
    rest/scan_plans.h
    rest/table_handlers.cpp
    stale_commit.cpp
    stale_commit.h
    turns.cpp
    turns.h
  HEADERS
    include/firn/iceberg/caller.h
    include/firn/iceberg/catalog.h
    include/firn/iceberg/namespaces.h
    include/firn/iceberg/rest_service.h
  DEPS base gateway iceberg_format iceberg_model iceberg_pins iceberg_planning jobs metadata_client objects
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
