target_sources(firn_gateway PRIVATE
  batch_upload.cpp
  dialect.cpp
  dialect.h
  extensions.cpp
  extensions.h
  forced_deletion.cpp
  tar_reader.cpp
  tar_reader.h)
