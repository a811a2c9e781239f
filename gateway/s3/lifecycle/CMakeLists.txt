target_sources(firn_gateway PRIVATE
  handlers.cpp
  handlers.h
  lifecycle_cache.cpp
  lifecycle_cache.h
  read_rules.cpp
  rules_xml.h
  validate_rules.cpp
  write_rules.cpp)
