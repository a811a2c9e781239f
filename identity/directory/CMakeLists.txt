# Accounts, users, roles, keys and sessions, and the decision on a request.
firn_library(identity
  SOURCES
    decision.cpp
    directory.cpp
    editor.cpp
    editor.h
    edits.cpp
    journal.cpp
    journal.h
    ldap_lookup.cpp
    principals.cpp
    principals.h
    record_view.h
    records.cpp
    records.h
    replication.cpp
    revocations.cpp
    revocations.h
    sessions.cpp
    signed_out.cpp
    snapshot.cpp
    snapshot.h
    state.h
    token.cpp
    token.h
    validation.cpp
    validation.h
    web_sessions.cpp
    web_sessions.h
  HEADERS
    include/firn/identity/decision.h
    include/firn/identity/directory.h
    include/firn/identity/edits.h
    include/firn/identity/external.h
    include/firn/identity/grant_name.h
    include/firn/identity/model.h
    include/firn/identity/position.h
    include/firn/identity/principal.h
    include/firn/identity/replication.h
    include/firn/identity/sessions.h
  DEPS base metadata_client policy
  LINKS Boost::json OpenSSL::Crypto ZLIB::ZLIB
  PCH_FROM services)
