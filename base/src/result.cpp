#include "firn/base/result.h"

#include <array>
#include <cstddef>

namespace firn {
namespace {

constexpr auto kSharedErrors = static_cast<std::size_t>(Errc::kCount);

/// The Error without texts that all bare failures of `code` share. Never written. Null for a newer node's code.
Error* shared_error(Errc code) {
  // Never freed: a Result may be destroyed after the static objects.
  static Error* const errors = [] {
    auto* made = new std::array<Error, kSharedErrors>;
    for (std::size_t i = 0; i < kSharedErrors; ++i) (*made)[i].code = static_cast<Errc>(i);
    return made->data();
  }();
  const auto index = static_cast<std::size_t>(code);
  return index < kSharedErrors ? &errors[index] : nullptr;
}

bool is_shared(const Error* error) { return error == shared_error(error->code); }

Error* bare_error(Errc code) {
  Error* const shared = shared_error(code);
  return shared ? shared : new Error{code, {}, {}};
}

}  // namespace

Error error(Errc code, std::string detail) { return Error{code, std::move(detail), {}}; }

Error client_error(Errc code, std::string message) { return Error{code, message, std::move(message)}; }

ErrorBox::ErrorBox(Errc code) : error_(bare_error(code)) {}

ErrorBox::ErrorBox(const Error& error) : error_(new Error(error)) {}

ErrorBox::ErrorBox(Error&& error) : error_(new Error(std::move(error))) {}

const Error& ErrorBox::error() const& {
  FIRN_ASSERT(error_);
  return *error_;
}

Error&& ErrorBox::error() && {
  FIRN_ASSERT(error_);
  if (is_shared(error_)) error_ = new Error(*error_);  // The caller may change it.
  return std::move(*error_);
}

Error* ErrorBox::copy() const { return is_shared(error_) ? error_ : new Error(*error_); }

Error* ErrorBox::take() noexcept { return std::exchange(error_, bare_error(error_->code)); }

void ErrorBox::release() noexcept {
  if (!is_shared(error_)) delete error_;
}

}  // namespace firn
