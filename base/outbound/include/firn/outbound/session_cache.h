#pragma once

#include <atomic>
#include <boost/asio/post.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/base/try.h"

namespace firn::outbound {

/// Keeps a session for each named target and io thread. `Session::close()` must abort its current and later calls.
///
/// Threads: any io thread, and `stop` from any thread. Destroy it after the runtime has stopped.
template <class Session>
class SessionCache {
 public:
  /// Shared, because a call keeps its session while the target's settings are replaced.
  using Pointer = std::shared_ptr<Session>;

  explicit SessionCache(Runtime& runtime) : runtime_(runtime), threads_(runtime.io_threads()) {}

  /// Constructs a session that `stop` closes, and does not cache it.
  template <class... Arguments>
  Pointer create(Arguments&&... arguments) {
    auto created = std::make_shared<Session>(std::forward<Arguments>(arguments)...);
    if (stopped_) created->close();
    std::erase_if(own().all, [](const auto& each) { return each.expired(); });
    own().all.push_back(created);
    return created;
  }

  /// Returns the cached session, unless its settings are older than `revision`, which must be positive. Otherwise it
  /// caches the result of `open()`, which calls `create`.
  template <class Open>
  Result<Pointer> find_or_open(const std::string& name, std::uint64_t revision, Open open) {
    Cached& cached = own().by_name[name];
    if (cached.revision < revision) {
      TRY_LET(cached.session, Result<Pointer>(open()));
      cached.revision = revision;
    }
    return cached.session;
  }

  /// Affects only the calling thread.
  void forget(const std::string& name) { own().by_name.erase(name); }

  /// Closes all sessions, including those that are created later.
  void stop() {
    stopped_ = true;
    for (std::size_t i = 0; i < threads_.size(); ++i) {
      boost::asio::post(runtime_.io(i), [this] {
        for (const auto& each : own().all) {
          if (const auto session = each.lock()) session->close();
        }
      });
    }
  }

 private:
  struct Cached {
    std::uint64_t revision = 0;
    Pointer session;
  };
  struct PerThread {
    std::map<std::string, Cached> by_name;
    std::vector<std::weak_ptr<Session>> all;  ///< Includes those that only a running call holds.
  };

  PerThread& own() { return threads_.at(Runtime::current()); }

  Runtime& runtime_;
  std::vector<PerThread> threads_;
  std::atomic<bool> stopped_ = false;
};

}  // namespace firn::outbound
