#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>

#include "auth/credentials.h"
#include "auth/failed_sign_ins.h"
#include "firn/base/refusal_log.h"
#include "firn/gateway/server.h"
#include "http/access_log.h"
#include "http/mount_table.h"
#include "http/proxies.h"
#include "http/request_metrics.h"
#include "s3/document_memory.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/operation.h"

namespace firn::gateway {

struct ConsolePort;

/// The session's interface to S3. Function pointers, so that tests can serve their own operations.
struct S3Protocol {
  const Operation& (*route)(Verb, Scope, const Query&, const Fields&);
  Reply (*error_reply)(const Error&, const Request&);
};

/// State shared by all threads and sessions of a server, which it outlives. Constant except for atomics and counters,
/// and for `store`, `relay`, `security` and `mounts` until `serving` is set.
struct ServerContext {
  Server::Options options;
  S3Protocol protocol;
  const RootCredentialSource& root;
  const Clock& clock;
  Health& health;
  objects::Store* store = nullptr;
  RequestMetrics& metrics;
  AccessLog* access_log = nullptr;  ///< Null when off.
  std::string host_id;              ///< x-amz-id-2: the same in every response of this process.
  std::atomic<std::size_t> connections{0};
  DocumentMemory documents = {};
  /// For bodies that are read before their sender is authenticated, so that they cannot starve the others.
  DocumentMemory unverified_documents = {};
  Security security = {};
  SiteRelay* relay = nullptr;
  TrustedProxies proxies = {};
  std::string default_cors = {};
  std::optional<TrustedProxies> allowed_clients = {};  ///< Unset: all. Constant once `serving` is set.
  FailedSignIns failed_sign_ins = {};
  RefusalLog refusals = {};
  LifecycleCache lifecycle = LifecycleCache(options.lifecycle_day);
  /// When a thread's sweep last saw an upload that waits for memory.
  std::atomic<std::chrono::steady_clock::time_point> memory_awaited = {};
  std::atomic<bool> serving{true};  ///< Until then, only health and metrics are served.
  bool root_known = true;           ///< Also before `serving`, so that an administrator can see why startup waits.
  AdminHandler* startup = nullptr;
  std::atomic<const ConsolePort*> console{nullptr};  ///< Set once the console listens.
  MountTable mounts = MountTable(*this);
};

}  // namespace firn::gateway
