#pragma once

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>
#include <string>
#include <string_view>

#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/metadata_file.h"

namespace firn::iceberg {

inline constexpr UnixMs kNow = 1'800'000'000'000;
inline constexpr std::string_view kUuid = "11111111-2222-3333-4444-555555555555";

inline Creation creation() { return {std::string(kUuid), "s3://b/t", kNow}; }
inline json::object object_of(std::string_view text) { return json::parse(text).as_object(); }
/// `elements` are separated by commas, without the brackets.
inline json::array list_of(std::string_view elements) { return json::parse(fmt::format("[{}]", elements)).as_array(); }

/// "ok", or the error's code and message.
template <class T>
std::string outcome(const Result<T>& result) {
  return result ? "ok" : fmt::format("{}: {}", to_string(result.error().code), result.error().message);
}

inline auto invalid_with(std::string_view part) {
  return testing::AllOf(testing::StartsWith("invalid_argument: "), testing::HasSubstr(std::string(part)));
}
inline auto conflict_with(std::string_view part) {
  return testing::AllOf(testing::StartsWith("commit_conflict: "), testing::HasSubstr(std::string(part)));
}

}  // namespace firn::iceberg
