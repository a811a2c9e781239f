#include "command.h"

namespace firn::cli {

// SKELETON
namespace {
Result<boost::json::object> request(const Arguments&, const Environment&) { return Errc::not_implemented; }
}  // namespace
extern const Command kSiteResync{.name = "site resync", .summary = "Not built.", .request = request};
extern const Command kSiteSkip{.name = "site skip", .summary = "Not built.", .request = request};

}  // namespace firn::cli
