#pragma once

namespace firn {
namespace backup {
class Service;
}
namespace bucket_backup {
class Backups;
class Runs;
}  // namespace bucket_backup
namespace config {
struct Config;
}
namespace events {
class Notifier;
}
namespace iceberg {
class RemoteCatalogs;
class SystemTables;
class TableCommands;
}  // namespace iceberg
namespace identity {
class Directory;
}
namespace kms {
class Keys;
}
namespace importing {
class Importer;
}
namespace ldap {
class Server;
}
namespace lifecycle {
class Engine;
}
namespace push {
class Pusher;
}
namespace replication {
struct Services;
}
namespace tiers {
class Mover;
class RemoteTiers;
}  // namespace tiers
}  // namespace firn

namespace firn::server {

class DeletionWatch;
class TrafficHistory;
namespace health {
class Monitor;
}

/// The services above the node that the admin API reaches. They must outlive its requests.
struct MountedServices {
  iceberg::RemoteCatalogs& catalogs;
  iceberg::TableCommands& tables;
  tiers::RemoteTiers& tiers;
  tiers::Mover& mover;
  lifecycle::Engine& lifecycle;
  events::Notifier& notifier;
  const replication::Services& sites;
  push::Pusher& pusher;
  importing::Importer& importer;
  DeletionWatch& deletion;
  identity::Directory* directory = nullptr;
  kms::Keys* keys = nullptr;
  const TrafficHistory* traffic = nullptr;
  const config::Config* config = nullptr;
  backup::Service* backups = nullptr;
  health::Monitor* health = nullptr;
  iceberg::SystemTables* system_tables = nullptr;
  bucket_backup::Backups* bucket_backups = nullptr;
  bucket_backup::Runs* backup_runs = nullptr;
  ldap::Server* ldap = nullptr;      ///< Null unless LDAP is configured.
  bool has_well_known_root = false;  ///< And no setting allows that.
};

}  // namespace firn::server
