#pragma once

#include "firn/gateway/admin.h"
#include "firn/gateway/service.h"
#include "s3/request.h"

namespace firn::gateway {

/// Whether it is below /firn/admin/v1/, whatever the server has there.
bool names_administration(const Request& request);
/// Such a request as an AdminHandler takes it, without its body.
AdminRequest startup_request(std::string_view method, const Request& request);

/// Serves an AdminHandler at /firn/admin/v1/.
class AdminService final : public Service {
 public:
  explicit AdminService(AdminHandler& handler) : handler_(handler) {}
  /// To be added to the mount table with the filter `names_administration`.
  Mount mount();

  Result<ServiceRoute> route(const ServiceRequest& request) const override;
  Task<ServiceResponse> handle(const ServiceRequest& request, const ServiceRoute& route) override;

 private:
  AdminHandler& handler_;
};

}  // namespace firn::gateway
