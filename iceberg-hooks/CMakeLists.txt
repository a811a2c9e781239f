# Lowest layer first.
foreach(folder format model filter pins access planning catalog parquet stitch worker compaction cleanup tiering remote scheduler
               system)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
