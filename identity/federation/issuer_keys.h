#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "firn/federation/code_flow.h"
#include "firn/outbound/client.h"
#include "jwt.h"

namespace firn::federation {

/// Fetches and caches the signing keys of issuers. However many tokens arrive, an issuer is asked once at a time and
/// at most every few seconds.
///
/// Threads: any io thread.
class IssuerKeys {
 public:
  /// Fetches the keys again if none has `key_id`. Errc::identity_provider_unavailable.
  Task<std::shared_ptr<const KeySet>> find(identity::OidcProvider provider, std::string key_id);

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Issuer {
    std::shared_ptr<const KeySet> keys;
    Time fetched, next_attempt;
    bool fetching = false;
    std::string problem;
  };
  enum class Step : std::uint8_t { answer, fetch, wait };
  Step next_step(const std::string& name, const std::string& key_id);

  std::mutex mutex_;
  std::map<std::string, Issuer> issuers_;  // By URL and CA.
};

/// Sends `request` to a URL of an issuer, which replaces its path. Errc::identity_provider_unavailable.
Task<outbound::Response> ask_issuer(std::string url, std::string ca_pem, outbound::Request request);
/// The provider's configuration document, if it names the provider as its issuer.
Task<boost::json::object> discover(identity::OidcProvider provider);

}  // namespace firn::federation
