# Link-time and profile-guided optimization, in the stage that FIRN_PROFILE names.

# The data path. bench/training.py hardly runs the other modules, so they are compiled once, as in the ordinary build.
set(FIRN_PROFILED_TARGETS
  firn_boost_asio firn_base
  firn_volume_client firn_volume_wire firn_volume_remote firn_volume
  firn_metadata_client metadata_proto firn_metadata
  firn_objects firn_gateway)

if(FIRN_PROFILE STREQUAL "generate")
  set(FIRN_PROFILE_OPTIONS -fprofile-generate=${CMAKE_BINARY_DIR}/profile -fprofile-update=atomic)
  add_link_options(-fprofile-generate)
elseif(FIRN_PROFILE STREQUAL "use")
  # A function that has changed since the training, or that it did not run, is optimized as in the ordinary build.
  set(FIRN_PROFILE_OPTIONS -fprofile-use=${CMAKE_BINARY_DIR}/firnd.profdata -flto=thin -Wno-backend-plugin)
  add_link_options(-flto=thin -Wl,--thinlto-cache-dir=${CMAKE_BINARY_DIR}/thinlto)
endif()

# Call it after all targets are defined.
function(firn_profile_data_path)
  if(NOT FIRN_PROFILE)
    return()
  endif()
  foreach(target IN LISTS FIRN_PROFILED_TARGETS)
    target_compile_options(${target} PRIVATE ${FIRN_PROFILE_OPTIONS})
  endforeach()
endfunction()
