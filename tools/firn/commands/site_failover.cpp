#include "command.h"

namespace firn::cli {

// SKELETON
namespace {
Result<boost::json::object> request(const Arguments&, const Environment&) { return Errc::not_implemented; }
}  // namespace
extern const Command kSiteSwitchover{.name = "site switchover", .summary = "Not built.", .request = request};
extern const Command kSitePromote{.name = "site promote", .summary = "Not built.", .request = request};
extern const Command kSiteResume{.name = "site resume", .summary = "Not built.", .request = request};

}  // namespace firn::cli
