# A GCC that was installed beside the distribution's has a newer C++ runtime than other machines of that distribution.
# An installation then carries that runtime in lib/firn. FIRN_CXX_RUNTIME names its libstdc++, or is empty.

function(firn_find_runtime_library variable name)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${flags} -print-file-name=${name}
                  OUTPUT_VARIABLE found OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  if(IS_ABSOLUTE ${found})
    file(REAL_PATH ${found} found)
  endif()
  set(${variable} ${found} PARENT_SCOPE)
endfunction()

firn_find_runtime_library(runtime libstdc++.so.6)
# ./dev dist bundles all libraries of the locked build and of the cross-build.
if(FIRN_LOCKED_PREFIX OR CMAKE_CROSSCOMPILING OR NOT IS_ABSOLUTE ${runtime} OR runtime MATCHES "^(/usr)?/lib")
  set(runtime "")
endif()
set(FIRN_CXX_RUNTIME "${runtime}" CACHE INTERNAL "deploy/debian/components.py reads this.")

if(FIRN_CXX_RUNTIME)
  set_target_properties(firnd firn PROPERTIES INSTALL_RPATH $ORIGIN/../lib/firn)
  foreach(name libstdc++.so.6 libgcc_s.so.1)
    firn_find_runtime_library(library ${name})
    install(FILES ${library} DESTINATION ${worker_dir} RENAME ${name})
    # A run path relative to GCC's folder would lead out of the installation.
    install(CODE "file(RPATH_REMOVE FILE \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${worker_dir}/${name}\")")
  endforeach()
endif()
