# XXH3 and MD5 once per vector unit; the widest that the machine has is chosen at start.
# Its two lanes stay in scalar registers: the compiler would pair them in vectors, and lose half the speed.
set_source_files_properties(md5_scalar_2.cpp PROPERTIES
  COMPILE_OPTIONS -fno-tree-slp-vectorize)
set_source_files_properties(md5_avx2.cpp md5_avx2_4.cpp PROPERTIES
  COMPILE_OPTIONS -mavx2)
set_source_files_properties(md5_avx512.cpp PROPERTIES COMPILE_OPTIONS -mavx512f)
set_source_files_properties(md5_avx512_4.cpp md5_avx512_8.cpp PROPERTIES
  COMPILE_OPTIONS -mavx512vl)
set_source_files_properties(xxh3_avx2.cpp PROPERTIES COMPILE_OPTIONS -mavx2)
set_source_files_properties(xxh3_avx512.cpp PROPERTIES COMPILE_OPTIONS -mavx512f)

set(x86_sources)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  set(x86_sources
    crc_fold.cpp
    md5_avx2.cpp
    md5_avx2_4.cpp
    md5_avx512.cpp
    md5_avx512_4.cpp
    md5_avx512_8.cpp
    xxh3_avx2.cpp
    xxh3_avx512.cpp)
endif()

firn_library(hash
  SOURCES
    checksum.cpp
    crc.cpp
    crc_kernel.h
    crc_math.h
    md5.cpp
    md5_kernel.h
    md5_kernel_body.h
    md5_scalar.cpp
    md5_scalar_2.cpp
    md5_vector_4.cpp
    xxh3_baseline.cpp
    xxh3_kernel.h
    xxh3_kernel_body.h
    ${x86_sources}
  HEADERS
    include/firn/hash/checksum.h
    include/firn/hash/md5.h
  DEPS base
  LINKS xxHash::headers)
set_target_properties(firn_hash PROPERTIES UNITY_BUILD OFF)  # The kernels include one body with different macros.
