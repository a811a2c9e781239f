#include "s3/part_range.h"

#include <algorithm>

#include "s3/error_elements.h"
#include "s3/upload_id.h"

namespace firn::gateway {

Result<PartRange> asked_part(const Request& request, const metadata::Object& object) {
  if (!request.query.has("partNumber")) return PartRange{};
  const auto number = part_number(request);
  if (!number) return number.error();
  if (request.has_header("Range")) {
    return client_error(Errc::invalid_request, "Cannot specify both Range header and partNumber query parameter");
  }
  PartRange part{.number = *number};
  if (object.parts.empty() && *number == 1) {
    part.range = ByteRange{0, object.size_bytes};
    return part;
  }
  std::uint64_t offset = 0;
  for (const metadata::PartInfo& info : object.parts) {
    if (info.number == *number) {
      part.range = ByteRange{offset, info.size_bytes};
      part.info = &info;
      return part;
    }
    offset += info.size_bytes;
  }
  return with_elements(error(Errc::invalid_part_number),
                       {{"PartNumberRequested", std::to_string(*number)},
                        {"ActualPartCount", std::to_string(std::max<std::size_t>(object.parts.size(), 1))}});
}

}  // namespace firn::gateway
