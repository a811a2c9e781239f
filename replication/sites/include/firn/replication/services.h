#pragma once

#include "firn/base/runtime.h"
#include "firn/metadata/client.h"

namespace firn::identity {
class Replication;
}
namespace firn::objects {
class Store;
}

namespace firn::replication {

class Peers;

/// The parts that site replication works with. All outlive its jobs and requests.
struct Services {
  Runtime& runtime;
  objects::Store& store;
  metadata::Client& metadata;
  Peers& peers;
  const identity::Replication& identities;
};

}  // namespace firn::replication
