# Lowest layer first.
foreach(folder format model pins catalog access parquet stitch worker compaction cleanup tiering remote scheduler)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
