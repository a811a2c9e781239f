# Warnings for our own code. Dependencies are system headers and stay silent.

add_library(firn_warnings INTERFACE)
target_compile_options(firn_warnings INTERFACE
  -Wall
  -Wextra
  -Wshadow
  -Wnon-virtual-dtor
  -Woverloaded-virtual
  -Wcast-qual
  -Wformat=2
  -Wimplicit-fallthrough
  -Wfloat-conversion            # The bearable part of -Wconversion: the rest drowns in byte arithmetic.
  -Wdouble-promotion
  -Wextra-semi
  -Wredundant-decls
  -Wvla
  -Wno-missing-field-initializers  # Designated initialisers leave out what has a default; that is their point.
  $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>)

# libstdc++ 12 calls its own deprecated get_temporary_buffer, which clang reports in each use of std::stable_sort.
# The build with the locked libraries has a newer one, and keeps this warning.
if(NOT FIRN_LOCKED_PREFIX)
  target_compile_options(firn_warnings INTERFACE -Wno-deprecated-declarations)
endif()

# Only the compiler that the tests use treats them as errors: a new warning of another one must not stop a build.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION MATCHES "^22\\.")
  target_compile_options(firn_warnings INTERFACE -Werror)
endif()
