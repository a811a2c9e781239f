#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/clock.h"

namespace firn::iam_api {

/// Writes the elements of a response. Names must have static storage, and text is escaped.
class XmlWriter {
 public:
  /// Closes its element when it goes out of scope.
  class [[nodiscard]] Element {
   public:
    Element(XmlWriter& writer, std::string_view name);
    Element(const Element&) = delete;
    Element& operator=(const Element&) = delete;
    ~Element();

   private:
    XmlWriter& writer_;
    std::string_view name_;
  };

  Element open(std::string_view name) { return {*this, name}; }
  void text(std::string_view name, std::string_view value);
  void number(std::string_view name, std::uint64_t value) { text(name, std::to_string(value)); }
  void flag(std::string_view name, bool value) { text(name, value ? "true" : "false"); }
  void time(std::string_view name, UnixMs value);
  /// IAM returns policies percent-encoded.
  void policy(std::string_view name, std::string_view document);

  const std::string& written() const { return out_; }

 private:
  std::string out_;
};

}  // namespace firn::iam_api
