#include "s3/request_checks.h"

#include "firn/objects/names.h"
#include "s3/error_elements.h"
#include "s3/lock_headers.h"
#include "s3/object_headers.h"
#include "s3/upload_id.h"
#include "s3/version_ids.h"

namespace firn::gateway {

Result<> validate_key(const Request& request) { return objects::check_key(request.key); }

Result<> validate_version(const Request& request) {
  if (auto version = asked_version(request); !version) return std::move(version).error();
  return Unit{};
}

Result<> validate_read(const Request& request) {
  if (auto key = validate_key(request); !key) return key;
  return reject_unsupported_read_headers(request);
}

Result<> validate_write(const Request& request) {
  if (auto key = validate_key(request); !key) return key;
  return reject_unsupported_write_headers(request, kLockHeaders);
}

Result<> validate_put_object(const Request& request) {
  if (auto key = validate_key(request); !key) return key;
  if (const std::string* version = request.query.find("versionId")) {
    return invalid_argument("This operation does not accept a version-id.", "versionId", *version);
  }
  return reject_unsupported_write_headers(request, kLockHeaders);
}

Result<> validate_part(const Request& request) {
  if (auto key = validate_key(request); !key) return key;
  if (auto number = part_number(request); !number) return std::move(number).error();
  if (auto id = upload_id(request); !id) return std::move(id).error();
  return reject_unsupported_write_headers(request);
}

}  // namespace firn::gateway
