# Users and groups of an LDAP server or Active Directory.
firn_library(ldap
  SOURCES
    connection.cpp
    connection.h
    entities.cpp
    names.cpp
    searches.cpp
    searches.h
    server.cpp
    sign_in.cpp
    sync_job.cpp
  HEADERS
    include/firn/ldap/entities.h
    include/firn/ldap/names.h
    include/firn/ldap/options.h
    include/firn/ldap/server.h
    include/firn/ldap/sign_in.h
    include/firn/ldap/sync_job.h
  DEPS base identity jobs outbound tls
  LINKS Ldap::ldap Ldap::lber OpenSSL::SSL
  PCH_FROM services)
