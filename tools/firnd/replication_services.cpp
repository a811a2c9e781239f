#include "replication_services.h"

#include "firn/base/log.h"
#include "firn/base/wait_on.h"
#include "firn/node/background_jobs.h"
#include "firn/node/node.h"
#include "firn/replication/retirement.h"

namespace firn::server {

ReplicationServices::ReplicationServices(Node& node, identity::Directory& directory, const jobs::Brake& brake,
                                         std::string server_url)
    : node_(node),
      peers_(node.runtime(), node.store().metadata()),
      identities_(directory),
      services_{.runtime = node.runtime(),
                .store = node.store(),
                .metadata = node.store().metadata(),
                .peers = peers_,
                .identities = identities_},
      service_(services_, calls_),
      relay_(replication::make_relay(services_, std::move(server_url))),
      followers_(services_),
      reconciler_(services_, followers_),
      pusher_(node.runtime(), node.store()),
      importer_(node.runtime(), node.store()),
      backups_(node.runtime(), node.store(), brake) {
  replication::serve_feed(calls_, services_);
  replication::serve_verification(calls_, services_);
  replication::serve_summaries(calls_, services_);
  replication::serve_failover(calls_, services_);
  replication::serve_identities(calls_, services_);
  replication::serve_relay(calls_, services_);
}

void ReplicationServices::start() {
  if (const auto asked = wait_on(node_.runtime().io(0), reconciler_.fence_at_start()); !asked) {
    log::warn("cannot ask the other sites for their terms: {} {}", to_string(asked.error().code), asked.error().detail);
  }
  boost::asio::post(node_.runtime().io(0), [this] {
    jobs::Runner& runner = node_.jobs().runner();
    reconciler_.start(runner);
    runner.add(replication::retirement_job(services_));
    pusher_.start(runner);
    importer_.start(runner);
    backups_.start(runner);
  });
}

void ReplicationServices::stop() {
  peers_.stop();
  pusher_.stop();
  importer_.stop();
  backups_.stop();
}

}  // namespace firn::server
