#pragma once

#include <boost/asio/awaitable.hpp>
#include <new>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "firn/base/assert.h"
#include "firn/base/errc.h"

namespace firn {

/// The cause of a failure. `detail` is only logged, and may name hosts and paths. `message`, if set, replaces the
/// standard text of the S3 response, and never names a server.
struct Error {
  Errc code = Errc::internal;
  std::string detail;
  std::string message;
};

/// `Error` with a detail for the log.
[[gnu::cold]] Error error(Errc code, std::string detail = {});

/// `Error` with a message the client may read.
[[gnu::cold]] Error client_error(Errc code, std::string message);

/// The value of an operation that has none.
struct Unit {
  friend bool operator==(Unit, Unit) { return true; }
};

/// The failure of a Result, or none: one pointer. All work on an Error is out of line, because almost every function
/// returns a Result, and inlining the strings there cost a sixth of the build.
///
/// An Error with a text takes one allocation. A bare code takes none.
class ErrorBox {
 public:
  ErrorBox() = default;
  [[gnu::cold]] explicit ErrorBox(Errc code);
  [[gnu::cold]] explicit ErrorBox(const Error& error);
  [[gnu::cold]] explicit ErrorBox(Error&& error);
  ErrorBox(const ErrorBox& other) : error_(other.error_ ? other.copy() : nullptr) {}
  /// `other` keeps its code and loses its texts.
  ErrorBox(ErrorBox&& other) noexcept : error_(other.error_ ? other.take() : nullptr) {}
  ErrorBox& operator=(const ErrorBox&) = delete;
  ~ErrorBox() {
    if (error_) release();
  }

  /// Not `operator bool`: CO_TRY would then compile in an `awaitable<bool>`, and return true for a failure.
  bool empty() const { return error_ == nullptr; }
  Errc code() const { return error_->code; }
  /// Both assert that there is a failure.
  const Error& error() const&;
  Error&& error() &&;

 private:
  [[gnu::cold]] Error* copy() const;
  [[gnu::cold]] Error* take() noexcept;
  [[gnu::cold]] void release() noexcept;

  Error* error_ = nullptr;  // Owned, or the shared Error of a bare code.
};

/// A value or an Error, with std::expected's spelling (C++23 only). Failures are values here: an exception that crosses
/// four coroutine frames costs some 50 µs, a Result under 1 µs, and a 404 is ordinary traffic.
template <class T = Unit>
class [[nodiscard]] Result {
 public:
  using value_type = T;

  Result()
    requires std::is_default_constructible_v<T>
      : value_() {}
  // NOLINTBEGIN(google-explicit-constructor)
  Result(const T& value) : value_(value) {}
  Result(T&& value) : value_(std::move(value)) {}
  Result(const Error& failure) : failure_(failure) {}
  Result(Error&& failure) : failure_(std::move(failure)) {}
  Result(Errc code) : failure_(code) {}
  Result(ErrorBox&& failure) : failure_(std::move(failure)) { FIRN_ASSERT(!failure_.empty()); }
  // NOLINTEND(google-explicit-constructor)

  Result(const Result& other)
    requires std::is_copy_constructible_v<T>
      : failure_(other.failure_) {
    if (failure_.empty()) ::new (&value_) T(other.value_);
  }
  Result(Result&& other) noexcept : failure_(std::move(other.failure_)) {
    if (failure_.empty()) ::new (&value_) T(std::move(other.value_));
  }
  /// By value, so that `other` may be a part of this Result's value.
  Result& operator=(Result other) noexcept {
    this->~Result();
    return *::new (this) Result(std::move(other));
  }
  ~Result() {
    if (failure_.empty()) value_.~T();
  }

  bool has_value() const { return failure_.empty(); }
  explicit operator bool() const { return has_value(); }

  T& value() & { return checked(), value_; }
  const T& value() const& { return checked(), value_; }
  T&& value() && { return checked(), std::move(value_); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }
  T value_or(T other) const& { return has_value() ? value_ : std::move(other); }

  const Error& error() const& { return failure_.error(); }
  Error&& error() && { return std::move(failure_).error(); }
  /// Passes the failure to a Result of any type, without a copy.
  ErrorBox&& failure() && { return std::move(failure_); }

  /// The failure's code, or nothing on success: `if (r.code() == Errc::not_found)`.
  std::optional<Errc> code() const { return has_value() ? std::nullopt : std::optional<Errc>(failure_.code()); }

 private:
  void checked() const { FIRN_ASSERT(has_value()); }

  ErrorBox failure_;
  union {
    T value_;  // Alive while there is no failure.
  };
};

/// The return type of every asynchronous operation. Awaited on an io thread, it yields a Result.
template <class T = Unit>
using Task = boost::asio::awaitable<Result<T>>;

}  // namespace firn

#define FIRN_CONCAT_(a, b) a##b
#define FIRN_CONCAT(a, b) FIRN_CONCAT_(a, b)

/// In a coroutine: returns the Result's failure, if any, to the caller.
#define CO_TRY(expr)                                                                            \
  do {                                                                                          \
    if (auto firn_result_ = (expr); !firn_result_) co_return std::move(firn_result_).failure(); \
  } while (false)

/// In a coroutine: declares `decl` from the Result's value, or gives its failure to the caller.
#define CO_TRY_LET(decl, expr)                                                                                  \
  auto FIRN_CONCAT(firn_result_, __LINE__) = (expr);                                                            \
  if (!FIRN_CONCAT(firn_result_, __LINE__)) co_return std::move(FIRN_CONCAT(firn_result_, __LINE__)).failure(); \
  decl = std::move(FIRN_CONCAT(firn_result_, __LINE__)).value()
