#pragma once

#include "firn/bucket_backup/backups.h"
#include "firn/identity/replication.h"
#include "firn/import/importer.h"
#include "firn/push/pusher.h"
#include "firn/replication/followers.h"
#include "firn/replication/peers.h"
#include "firn/replication/reconciler.h"
#include "firn/replication/relay.h"
#include "firn/replication/site_service.h"

namespace firn::server {

class Node;

/// Site replication, replication rules, bucket backups and imports of an open node. Must outlive the job runner's last
/// step.
class ReplicationServices {
 public:
  ReplicationServices(Node& node, identity::Directory& directory, const jobs::Brake& brake, std::string server_url);

  /// From the main thread, before the node serves requests.
  void start();
  /// Aborts the transfers to other systems. From the main thread, before the job runner stops.
  void stop();

  gateway::Mount mount() { return service_.mount(); }
  gateway::SiteRelay& relay() { return *relay_; }
  const replication::Services& sites() const { return services_; }
  push::Pusher& pusher() { return pusher_; }
  importing::Importer& importer() { return importer_; }
  bucket_backup::Backups& backups() { return backups_; }

 private:
  Node& node_;
  replication::Peers peers_;
  const identity::Replication identities_;
  const replication::Services services_;
  replication::Calls calls_;
  replication::SiteService service_;
  const std::unique_ptr<gateway::SiteRelay> relay_;
  replication::Followers followers_;
  replication::Reconciler reconciler_;
  push::Pusher pusher_;
  importing::Importer importer_;
  bucket_backup::Backups backups_;
};

}  // namespace firn::server
