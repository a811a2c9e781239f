#include "redis/resp.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <new>
#include <utility>
#include <vector>

namespace firn::events {
namespace {

constexpr std::size_t kReplyTextBytesMax = 200;

Error unexpected_reply() { return error(Errc::io_error, "the server's reply is not one of Redis"); }

}  // namespace

std::string redis_command(std::initializer_list<std::string_view> words) {
  std::vector<const char*> starts;
  std::vector<std::size_t> sizes;
  for (const std::string_view word : words) {
    starts.push_back(word.data());
    sizes.push_back(word.size());
  }
  char* text = nullptr;
  const auto size = redisFormatCommandArgv(&text, static_cast<int>(words.size()), starts.data(), sizes.data());
  if (size < 0) throw std::bad_alloc();
  const std::unique_ptr<char, decltype(&redisFreeCommand)> owned(text, redisFreeCommand);
  return {text, static_cast<std::size_t>(size)};
}

RedisReplyParser::RedisReplyParser() : reader_(redisReaderCreate(), redisReaderFree) {
  if (!reader_) throw std::bad_alloc();
  // hiredis allocates an array as soon as it has read the length, so 13 bytes could claim 16 GiB. No command of Firn's
  // returns an array. The type of the length differs between versions.
  static redisReplyObjectFunctions without_arrays = [functions = *reader_->fn]() mutable {
    functions.createArray = [](const redisReadTask*, auto) -> void* { return nullptr; };
    return functions;
  }();
  reader_->fn = &without_arrays;
}

Result<> RedisReplyParser::feed(std::string_view bytes) {
  pending_bytes_ += bytes.size();
  if (pending_bytes_ > kPendingBytesMax) return unexpected_reply();
  if (redisReaderFeed(reader_.get(), bytes.data(), bytes.size()) != REDIS_OK) return unexpected_reply();
  return Unit{};
}

Result<std::optional<RedisReply>> RedisReplyParser::next() {
  void* parsed = nullptr;
  if (redisReaderGetReply(reader_.get(), &parsed) != REDIS_OK) return unexpected_reply();
  if (parsed == nullptr) return std::optional<RedisReply>();
  const std::unique_ptr<redisReply, decltype(&freeReplyObject)> reply(static_cast<redisReply*>(parsed),
                                                                      freeReplyObject);
  pending_bytes_ = reader_->len - reader_->pos;
  if (reply->type == REDIS_REPLY_INTEGER) return std::optional(RedisReply{RedisReply::Kind::integer, ""});
  if (reply->type != REDIS_REPLY_STATUS && reply->type != REDIS_REPLY_ERROR) return unexpected_reply();
  std::string text(reply->str, std::min(reply->len, kReplyTextBytesMax));
  std::ranges::replace_if(text, [](unsigned char byte) { return byte < ' ' || byte > '~'; }, '?');
  const auto kind = reply->type == REDIS_REPLY_ERROR ? RedisReply::Kind::error : RedisReply::Kind::status;
  return std::optional(RedisReply{kind, std::move(text)});
}

}  // namespace firn::events
