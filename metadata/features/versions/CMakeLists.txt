target_sources(firn_metadata PRIVATE
  check_versions.cpp
  check_versions.h
  commands.cpp
  key_versions.cpp
  key_versions.h
  object_lock.cpp
  object_lock.h
  queries.cpp
  requests.cpp
  version_cursor.cpp
  version_cursor.h
  version_editor.cpp
  version_editor.h
  version_rows.cpp
  version_rows.h
  version_writer.cpp
  version_writer.h)
