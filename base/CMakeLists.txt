# XXH3 and MD5 once per vector unit; the widest that the machine has is chosen at start. Their flags rule out a shared
# precompiled header.
set_source_files_properties(src/md5_scalar.cpp src/md5_sse2.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
# Its two lanes stay in scalar registers: the compiler would pair them in vectors, and lose half the speed.
set_source_files_properties(src/md5_scalar_2.cpp PROPERTIES
  SKIP_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -fno-tree-slp-vectorize)
set_source_files_properties(src/md5_avx2.cpp src/md5_avx2_4.cpp PROPERTIES
  SKIP_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -mavx2)
set_source_files_properties(src/md5_avx512.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -mavx512f)
set_source_files_properties(src/md5_avx512_4.cpp src/md5_avx512_8.cpp PROPERTIES
  SKIP_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -mavx512vl)
set_source_files_properties(src/xxh3_sse2.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
set_source_files_properties(src/xxh3_avx2.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -mavx2)
set_source_files_properties(src/xxh3_avx512.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -mavx512f)

firn_library(base
  SOURCES
    src/assert.cpp
    src/buffer.cpp
    src/buffer_arena.cpp
    src/buffer_arena.h
    src/checksum.cpp
    src/clock.cpp
    src/crc.cpp
    src/crc_fold.cpp
    src/crc_kernel.h
    src/crc_math.h
    src/digest.cpp
    src/errc.cpp
    src/file_versions.cpp
    src/gate.cpp
    src/ids.cpp
    src/log.cpp
    src/md5.cpp
    src/md5_avx2.cpp
    src/md5_avx2_4.cpp
    src/md5_avx512.cpp
    src/md5_avx512_4.cpp
    src/md5_avx512_8.cpp
    src/md5_kernel.h
    src/md5_kernel_body.h
    src/md5_scalar.cpp
    src/md5_scalar_2.cpp
    src/md5_sse2.cpp
    src/metrics.cpp
    src/pem.cpp
    src/pem.h
    src/runtime.cpp
    src/file_space.cpp
    src/spare_threads.cpp
    src/text_codec.cpp
    src/tls_files.cpp
    src/tls_reloader.cpp
    src/wait_on.cpp
    src/xxh3_avx2.cpp
    src/xxh3_avx512.cpp
    src/xxh3_kernel.h
    src/xxh3_kernel_body.h
    src/xxh3_sse2.cpp
  HEADERS
    include/firn/base/assert.h
    include/firn/base/await_descriptor.h
    include/firn/base/buffer.h
    include/firn/base/checksum.h
    include/firn/base/clock.h
    include/firn/base/cluster_identity.h
    include/firn/base/digest.h
    include/firn/base/errc.h
    include/firn/base/file_versions.h
    include/firn/base/gate.h
    include/firn/base/held_memory.h
    include/firn/base/ids.h
    include/firn/base/log.h
    include/firn/base/log_format.h
    include/firn/base/md5.h
    include/firn/base/metrics.h
    include/firn/base/rate_meter.h
    include/firn/base/refusal_log.h
    include/firn/base/result.h
    include/firn/base/runtime.h
    include/firn/base/file_space.h
    include/firn/base/spare_threads.h
    include/firn/base/spelled.h
    include/firn/base/thrown_log.h
    include/firn/base/tls_files.h
    include/firn/base/wait_on.h
  LINKS OpenSSL::SSL OpenSSL::Crypto spdlog::spdlog prometheus-cpp::core xxHash::headers
  PUBLIC_LINKS fmt::fmt
  PCH
    <array> <chrono> <cstdint> <cstring> <functional> <map> <memory> <optional> <span> <string> <string_view>
    <unordered_map> <utility> <variant> <vector>
    <boost/asio/awaitable.hpp> <boost/asio/co_spawn.hpp> <boost/asio/io_context.hpp> <boost/asio/post.hpp>
    <boost/asio/steady_timer.hpp> <boost/asio/this_coro.hpp> <boost/asio/use_awaitable.hpp>)
