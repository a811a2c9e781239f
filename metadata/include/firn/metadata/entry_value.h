#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/wire.h"

namespace firn::metadata {

/// The value of an entry: a version byte, then `message` as protobuf. `message` is a generated protobuf message or a
/// plain struct (wire.h). Raise the version when older builds must not read the value; new fields alone need none.
template <class Message>
std::string encode_value(const Message& message, std::uint8_t version = 1) {
  std::string value(1, static_cast<char>(version));
  if constexpr (requires { message.SerializeAsString(); }) {
    value += message.SerializeAsString();
  } else {
    value += wire::encode(message);
  }
  return value;
}

/// Errc::unsupported_version for a version above `version_max`, corrupt for anything that is no such message.
template <class Message>
Result<Message> decode_value(std::string_view value, std::uint8_t version_max = 1) {
  if (value.empty()) return error(Errc::corrupt, "an entry's value is empty");
  if (const auto version = static_cast<std::uint8_t>(value.front()); version > version_max) {
    return error(Errc::unsupported_version, "an entry's value has version " + std::to_string(version));
  }
  value.remove_prefix(1);
  Message message{};
  if constexpr (requires { message.SerializeAsString(); }) {
    if (message.ParseFromArray(value.data(), static_cast<int>(value.size()))) return message;
  } else {
    if (wire::decode(value, message)) return message;
  }
  return error(Errc::corrupt, "an entry's value cannot be parsed");
}

}  // namespace firn::metadata
