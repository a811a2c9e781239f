# SKELETON: target_sources(firn_gateway PRIVATE ...)
