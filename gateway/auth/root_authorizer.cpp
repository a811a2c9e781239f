#include "auth/root_authorizer.h"
#include "auth/credentials.h"

namespace firn::gateway {
namespace {

class RootOnlyAuthorizer final : public Authorizer {
 public:
  bool allows(const Identity& principal, std::string_view /*action*/, const Resource& /*resource*/) const override {
    return !principal.anonymous() && principal.canonical_id == root_id_;
  }

 private:
  const std::string root_id_ = root_canonical_id();
};

}  // namespace

const Authorizer& root_only_authorizer() {
  static const RootOnlyAuthorizer authorizer;
  return authorizer;
}

}  // namespace firn::gateway
