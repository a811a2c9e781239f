#pragma once

#include <cstdint>
#include <string_view>

#include "firn/objects/body.h"

namespace firn::objects {

/// A body that is in memory. The bytes are not copied and must outlive it.
class TextBody final : public BodySource {
 public:
  explicit TextBody(std::string_view text) : length_(text.size()), rest_(text) {}

  std::uint64_t length_bytes() const override { return length_; }
  Task<std::size_t> read(MutableBytes into) override {
    const std::size_t count = rest_.copy(reinterpret_cast<char*>(into.data()), into.size());
    rest_.remove_prefix(count);
    co_return count;
  }

 private:
  std::size_t length_;
  std::string_view rest_;
};

}  // namespace firn::objects
