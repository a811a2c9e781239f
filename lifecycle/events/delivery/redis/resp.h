#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/result.h"

struct redisReader;

/// Redis's protocol, encoded and parsed by hiredis. Nothing here does I/O.
namespace firn::events {

std::string redis_command(std::initializer_list<std::string_view> words);

struct RedisReply {
  enum class Kind : std::uint8_t { status, integer, error };
  Kind kind;
  std::string text;  ///< Of a status or an error. Printable ASCII, and shortened.
};

/// Parses the replies of one connection. Errc::io_error for malformed or excessive input, and for any kind of reply
/// that Firn's commands do not have.
class RedisReplyParser {
 public:
  /// The input that may follow the last complete reply. Redis's longest errors have about 1 KiB.
  static constexpr std::size_t kPendingBytesMax = 64 << 10;

  RedisReplyParser();

  Result<> feed(std::string_view bytes);
  /// Nothing until a reply is complete.
  Result<std::optional<RedisReply>> next();

 private:
  std::unique_ptr<redisReader, void (*)(redisReader*)> reader_;
  std::size_t pending_bytes_ = 0;
};

}  // namespace firn::events
