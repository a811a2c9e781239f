# S3 semantics without HTTP, over the metadata and volume clients.

firn_library(objects
  SOURCES
    src/body_cache.cpp
    src/body_cache.h
    src/body_writer.cpp
    src/body_writer.h
    src/cache_block.cpp
    src/cache_block.h
    src/cache_file.cpp
    src/cached_reader.cpp
    src/cached_reader.h
    src/checksum.cpp
    src/cipher.cpp
    src/cipher.h
    src/compose.cpp
    src/copy.cpp
    src/decrypting_reader.cpp
    src/decrypting_reader.h
    src/extent_ids.cpp
    src/extent_ids.h
    src/guarded_write.cpp
    src/guarded_write.h
    src/hash_lanes.cpp
    src/hash_lanes.h
    src/names.cpp
    src/object_reader.cpp
    src/open_reads.cpp
    src/open_reads.h
    src/parts.cpp
    src/copied_body.cpp
    src/copied_body.h
    src/protection.cpp
    src/protection.h
    src/put.cpp
    src/read_history.h
    src/settings_cache.cpp
    src/slices.cpp
    src/slices.h
    src/source.cpp
    src/source.h
    src/store.cpp
    src/write_through.cpp
    src/write_through.h
  HEADERS
    include/firn/objects/body.h
    include/firn/objects/cache_file.h
    include/firn/objects/checksum.h
    include/firn/objects/checksum_names.h
    include/firn/objects/compose.h
    include/firn/objects/encryption.h
    include/firn/objects/key_source.h
    include/firn/objects/names.h
    include/firn/objects/open_ended_source.h
    include/firn/objects/settings_cache.h
    include/firn/objects/pin_releaser.h
    include/firn/objects/store.h
    include/firn/objects/text_body.h
    include/firn/objects/tier_source.h
    include/firn/objects/uncached_read.h
  DEPS base hash metadata_client volume_client
  LINKS OpenSSL::Crypto
  PCH
    <algorithm> <array> <chrono> <cstdint> <functional> <memory> <mutex> <optional> <span> <string> <string_view>
    <utility> <variant> <vector> <boost/asio/awaitable.hpp> <boost/asio/steady_timer.hpp>
    <boost/asio/use_awaitable.hpp>)
