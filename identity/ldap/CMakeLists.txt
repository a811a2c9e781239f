# Users and groups of an LDAP server or Active Directory.
firn_library(ldap
  SOURCES
    account_state.cpp
    account_state.h
    connection.cpp
    connection.h
    domain_groups.cpp
    domain_groups.h
    entities.cpp
    lookup.cpp
    names.cpp
    searches.cpp
    searches.h
    server.cpp
    sign_in.cpp
    sync_job.cpp
    sync_notes.cpp
    sync_notes.h
  HEADERS
    include/firn/ldap/entities.h
    include/firn/ldap/lookup.h
    include/firn/ldap/names.h
    include/firn/ldap/options.h
    include/firn/ldap/server.h
    include/firn/ldap/sign_in.h
    include/firn/ldap/sync_job.h
    include/firn/ldap/sync_status.h
  DEPS base identity jobs outbound tls
  LINKS Ldap::ldap Ldap::lber OpenSSL::SSL
  PCH_FROM services)
