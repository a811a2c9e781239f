# AWS's IAM and STS APIs.
firn_library(iam_api
  SOURCES
    action_table.cpp
    actions.h
    call.cpp
    call.h
    checks.cpp
    checks.h
    credentials.cpp
    entities.cpp
    form.cpp
    form.h
    handlers.h
    policies.cpp
    query_service.cpp
    sts.cpp
    xml_writer.cpp
    xml_writer.h
  HEADERS
    include/firn/iam_api/query_service.h
    include/firn/iam_api/web_sign_in.h
  DEPS base gateway identity ldap policy
  PCH_FROM services)
