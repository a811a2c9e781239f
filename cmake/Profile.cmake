# Link-time and profile-guided optimization, in the stage that FIRN_PROFILE names.

# The data path, and `core`, its precompiled header. bench/training.py hardly runs the other modules, so they are
# compiled once, as in the ordinary build.
set(FIRN_PROFILED_TARGETS
  firn_core firn_boost_asio firn_base
  firn_volume_client firn_volume_wire firn_volume_remote firn_volume
  firn_metadata_client metadata_proto firn_metadata
  firn_objects firn_gateway)

if(FIRN_PROFILE STREQUAL "generate")
  set(FIRN_PROFILE_OPTIONS -fprofile-generate -fprofile-update=prefer-atomic)
  add_link_options(-fprofile-generate)
elseif(FIRN_PROFILE STREQUAL "use")
  # Code that the training did not run is optimized as usual, not for size.
  set(FIRN_PROFILE_OPTIONS -fprofile-use -fprofile-partial-training -fprofile-correction --param=hot-bb-count-ws-permille=999)
  # Across sources, g++ 12 binds some virtual calls to the wrong class: it called RocksReader::scan on an ApplyBatch.
  # Calls that the profile predicts are still inlined, behind a check. Folding identical functions is unsafe in g++ 12
  # too, because it keeps what was inferred about only one of them (GCC bug 113907).
  list(APPEND FIRN_PROFILE_OPTIONS -fno-devirtualize -fno-ipa-icf)
  # g++ 12 names the temporaries of a coroutine's frame differently in each source, and misjudges inlined strings.
  add_link_options(-flto=auto ${FIRN_PROFILE_OPTIONS} -Wno-odr -Wno-stringop-overflow -Wno-stringop-overread)
  list(APPEND FIRN_PROFILE_OPTIONS -Wno-missing-profile)
endif()

# Call it after all targets are defined.
function(firn_profile_data_path)
  if(NOT FIRN_PROFILE)
    return()
  endif()
  foreach(target IN LISTS FIRN_PROFILED_TARGETS)
    if(target STREQUAL "firn_core" AND NOT FIRN_PCH)
      continue()
    endif()
    target_compile_options(${target} PRIVATE ${FIRN_PROFILE_OPTIONS})
    # ccache would change the profiles' paths. With FIRN_PROFILED, warnings are not errors.
    set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "" FIRN_PROFILED ON)
    if(FIRN_PROFILE STREQUAL "use")
      set_target_properties(${target} PROPERTIES INTERPROCEDURAL_OPTIMIZATION ON)
    endif()
  endforeach()
endfunction()
