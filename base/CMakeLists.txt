# The data path shares these: PCH_FROM core.
firn_shared_headers(core
  HEADERS
    <algorithm> <array> <charconv> <chrono> <cstdint> <cstring> <deque> <filesystem> <functional> <map> <memory> <mutex>
    <optional> <set> <span> <string> <string_view> <thread> <unordered_map> <utility> <variant> <vector>
    <boost/asio/awaitable.hpp> <boost/asio/co_spawn.hpp> <boost/asio/io_context.hpp> <boost/asio/post.hpp>
    <boost/asio/steady_timer.hpp> <boost/asio/this_coro.hpp> <boost/asio/use_awaitable.hpp>)

firn_library(base
  SOURCES
    src/aead.cpp
    src/assert.cpp
    src/buffer.cpp
    src/buffer_arena.cpp
    src/buffer_arena.h
    src/clock.cpp
    src/digest.cpp
    src/errc.cpp
    src/file_space.cpp
    src/file_versions.cpp
    src/gate.cpp
    src/ids.cpp
    src/invariant.cpp
    src/log.cpp
    src/metrics.cpp
    src/percent_decoding.cpp
    src/percent_encoding.cpp
    src/random_bytes.cpp
    src/result.cpp
    src/retry.cpp
    src/runtime.cpp
    src/sigv4.cpp
    src/sleep.cpp
    src/spare_threads.cpp
    src/steady_condition.cpp
    src/synced_files.cpp
    src/text_codec.cpp
    src/time_formats.cpp
    src/trace.cpp
    src/transfer_window.cpp
    src/request_load.cpp
    src/wait_on.cpp
  HEADERS
    include/firn/base/aead.h
    include/firn/base/ascii.h
    include/firn/base/assert.h
    include/firn/base/await_descriptor.h
    include/firn/base/buffer.h
    include/firn/base/byte_copy.h
    include/firn/base/clock.h
    include/firn/base/cluster_identity.h
    include/firn/base/digest.h
    include/firn/base/errc.h
    include/firn/base/file_space.h
    include/firn/base/file_versions.h
    include/firn/base/gate.h
    include/firn/base/gather.h
    include/firn/base/guess_limit.h
    include/firn/base/harmless_entries.h
    include/firn/base/heap_trimmer.h
    include/firn/base/held_memory.h
    include/firn/base/ids.h
    include/firn/base/json_reader.h
    include/firn/base/invariant.h
    include/firn/base/violations.h
    include/firn/base/log.h
    include/firn/base/log_format.h
    include/firn/base/log_history.h
    include/firn/base/lru_cache.h
    include/firn/base/metrics.h
    include/firn/base/mutex.h
    include/firn/base/numbers.h
    include/firn/base/percent_decoding.h
    include/firn/base/percent_encoding.h
    include/firn/base/printable_ascii.h
    include/firn/base/random_bytes.h
    include/firn/base/rate_limiter.h
    include/firn/base/rate_meter.h
    include/firn/base/refusal.h
    include/firn/base/refusal_log.h
    include/firn/base/result.h
    include/firn/base/retry.h
    include/firn/base/running.h
    include/firn/base/request_load.h
    include/firn/base/runtime.h
    include/firn/base/sigv4.h
    include/firn/base/sleep.h
    include/firn/base/spare_threads.h
    include/firn/base/spelled.h
    include/firn/base/synced_files.h
    include/firn/base/steady_condition.h
    include/firn/base/terminal_text.h
    include/firn/base/thrown_log.h
    include/firn/base/time_formats.h
    include/firn/base/trace.h
    include/firn/base/transfer_window.h
    include/firn/base/try.h
    include/firn/base/varint.h
    include/firn/base/wait_on.h
  LINKS OpenSSL::Crypto spdlog::spdlog prometheus-cpp::core
  PUBLIC_LINKS fmt::fmt
  PCH_FROM core)
# The table worker links only the objects that it uses. A batch would bring OpenSSL with them (cmake/Arrow.cmake).
set_target_properties(firn_base PROPERTIES UNITY_BUILD OFF)

add_subdirectory(hash)
add_subdirectory(tls)

# The control plane, the CLI and the catalog share these: PCH_FROM services. Such a library must link Boost::json.
firn_shared_headers(services
  HEADERS
    <algorithm> <array> <atomic> <chrono> <deque> <filesystem> <functional> <map> <memory> <mutex> <optional> <set> <span>
    <string> <unordered_map> <variant> <vector> <boost/asio/awaitable.hpp> <boost/asio/co_spawn.hpp>
    <boost/asio/io_context.hpp> <boost/asio/post.hpp> <boost/asio/steady_timer.hpp> <boost/asio/this_coro.hpp>
    <boost/asio/thread_pool.hpp> <boost/asio/use_awaitable.hpp> <boost/json/parse.hpp> <boost/json/serialize.hpp>
    <boost/json/value.hpp> <boost/pfr/core.hpp> <fmt/format.h>
    <firn/base/buffer.h> <firn/base/clock.h> <firn/base/digest.h> <firn/base/ids.h> <firn/base/log.h> <firn/base/metrics.h>
    <firn/base/result.h> <firn/base/runtime.h> <firn/base/sleep.h> <firn/base/try.h>
  LINKS firn::base Boost::json)
