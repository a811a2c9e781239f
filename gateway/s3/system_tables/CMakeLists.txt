target_sources(firn_gateway PRIVATE
  journal.cpp
  journal_document.cpp
  journal_document.h
  journal_handlers.cpp
  journal_handlers.h
  names.cpp
  names.h
  protection.cpp
  protection.h)
