#pragma once

#include "firn/gateway/authorizer.h"

namespace firn::gateway {

// SKELETON: the owner removes Authorizer or keeps it private.
class Authorizer {
 public:
  virtual ~Authorizer() = default;
  virtual bool allows(const Identity& principal, std::string_view action, const Resource& resource) const = 0;
};
const Authorizer& root_only_authorizer();

}  // namespace firn::gateway
