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

firn_library(hash
  SOURCES
    checksum.cpp
    crc.cpp
    crc_fold.cpp
    crc_kernel.h
    crc_math.h
    md5.cpp
    md5_avx2.cpp
    md5_avx2_4.cpp
    md5_avx512.cpp
    md5_avx512_4.cpp
    md5_avx512_8.cpp
    md5_kernel.h
    md5_kernel_body.h
    md5_scalar.cpp
    md5_scalar_2.cpp
    md5_sse2.cpp
    xxh3_avx2.cpp
    xxh3_avx512.cpp
    xxh3_kernel.h
    xxh3_kernel_body.h
    xxh3_sse2.cpp
  HEADERS
    include/firn/hash/checksum.h
    include/firn/hash/md5.h
  DEPS base
  LINKS xxHash::headers)
