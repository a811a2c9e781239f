# Accounts, users, roles, keys and sessions, and the decision on a request.
firn_library(identity
  SOURCES
    decision.cpp
    skeleton.cpp
  HEADERS
    include/firn/identity/decision.h
    include/firn/identity/directory.h
    include/firn/identity/external.h
    include/firn/identity/model.h
    include/firn/identity/principal.h
    include/firn/identity/sessions.h
  DEPS base metadata_client policy
  LINKS Boost::json OpenSSL::Crypto
  PCH_FROM services)
