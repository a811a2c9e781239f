#include "resolver.h"

#include <fmt/format.h>
#include <netdb.h>

#include <algorithm>
#include <array>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <functional>
#include <mutex>
#include <optional>

#include "firn/base/spare_threads.h"
#include "firn/outbound/address_rule.h"

namespace firn::outbound {
namespace {

namespace asio = boost::asio;
using Addresses = std::vector<std::string>;

constexpr std::chrono::seconds kCacheTime{30};
/// Each address that does not respond costs a connect timeout.
constexpr std::size_t kAddressesMax = 4;

Result<Addresses> look_up(const std::string& host, bool any_address, Trace::Fault& fault) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (const int code = getaddrinfo(host.c_str(), nullptr, &hints, &first); code != 0) {
    fault = code == EAI_AGAIN ? Trace::Fault::name_server : Trace::Fault::unknown_host;
    return error(Errc::io_error, fmt::format("cannot resolve the name: {}", gai_strerror(code)));
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owned(first, freeaddrinfo);
  Addresses allowed;
  for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(each->ai_addr, each->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0)
      continue;
    if (any_address || (allowed.size() < kAddressesMax && is_allowed_address(text.data())))
      allowed.emplace_back(text.data());
  }
  if (allowed.empty())
    return error(Errc::io_error, "link-local, multicast and cloud metadata addresses are not allowed");
  return allowed;
}

}  // namespace

struct Resolver::Lookup {
  std::mutex mutex;
  std::optional<Result<Addresses>> result;
  Trace::Fault fault = Trace::Fault::other;  ///< Written before `result`.
  std::function<void()> notify;              ///< Cleared before the io thread's context is destroyed.

  std::optional<Result<Addresses>> read() {
    const std::lock_guard lock(mutex);
    return result;
  }
};

Resolver::Resolver(const asio::any_io_executor& executor, const Target& target)
    : target_(target), finished_(std::make_shared<asio::steady_timer>(executor)) {}

Resolver::~Resolver() {
  if (!lookup_) return;
  const std::lock_guard lock(lookup_->mutex);
  lookup_->notify = nullptr;
  if (!lookup_->result) give_up_on_call();
}

void Resolver::start_lookup() {
  lookup_ = std::make_shared<Lookup>();
  lookup_->notify = [executor = finished_->get_executor(), weak = std::weak_ptr(finished_)] {
    asio::post(executor, [weak] {
      if (const auto timer = weak.lock()) timer->cancel();
    });
  };
  run_on_spare_thread([lookup = lookup_, host = target_.origin.host, any_address = target_.command_line] {
    Result<Addresses> result = look_up(host, any_address, lookup->fault);
    const std::lock_guard lock(lookup->mutex);
    lookup->result = std::move(result);
    if (lookup->notify) std::exchange(lookup->notify, nullptr)();
  });
}

Task<Addresses> Resolver::addresses(std::chrono::milliseconds timeout) {
  if (std::chrono::steady_clock::now() < expires_) co_return cached_;
  if (!lookup_) {
    finished_->expires_after(timeout);
    start_lookup();
  }
  const std::shared_ptr<Lookup> lookup = lookup_;
  std::optional<Result<Addresses>> result = lookup->read();
  while (!result) {
    if (closed_) co_return Errc::cancelled;
    if (std::chrono::steady_clock::now() >= finished_->expiry()) {
      co_return error(Errc::io_error, "resolving the name timed out");
    }
    boost::system::error_code ignored;
    co_await finished_->async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    result = lookup->read();
  }
  if (target_.trace != nullptr) target_.trace->fault = lookup->fault;
  if (lookup_ == lookup) {
    lookup_ = nullptr;
    finished_->cancel();
    cached_ = *result;
    if (cached_) expires_ = std::chrono::steady_clock::now() + kCacheTime;
  }
  co_return *std::move(result);
}

void Resolver::prefer(const std::string& address) {
  if (!cached_) return;
  const auto found = std::ranges::find(*cached_, address);
  if (found != cached_->end()) std::iter_swap(cached_->begin(), found);
}

void Resolver::close() {
  closed_ = true;
  finished_->cancel();
}

}  // namespace firn::outbound
