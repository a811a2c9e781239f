#include "command.h"

namespace firn::cli {

// SKELETON
namespace {
Result<boost::json::object> request(const Arguments&, const Environment&) { return Errc::not_implemented; }
}  // namespace
extern const Command kSiteVerify{.name = "site verify", .summary = "Not built.", .request = request};

}  // namespace firn::cli
