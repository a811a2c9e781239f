// Adding and replacing the drives of this node.
#include "firn/node/drives/drive_changes.h"
#include "route.h"

namespace firn::server {

Task<> add_drive(const RouteRequest& request, DriveChanges& drives) {
  CO_TRY_LET(auto directory, absolute_path(request, "path"));
  co_return co_await drives.add(std::move(directory), request.http.parameter("metadata") == "1");
}

Task<> replace_drive(const RouteRequest& request, DriveChanges& drives) {
  CO_TRY_LET(const auto number, parse_number(request.path.name, "the drive"));
  if (number == 0 || number > UINT16_MAX) co_return client_error(Errc::invalid_argument, "There is no such drive.");
  std::filesystem::path directory;
  if (!request.http.parameter("path").empty()) {
    CO_TRY_LET(directory, absolute_path(request, "path"));
  }
  co_return co_await drives.replace(drive_index(number), std::move(directory));
}

}  // namespace firn::server
