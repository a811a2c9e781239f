#include "command.h"

namespace firn::cli {

// SKELETON
namespace {
Result<boost::json::object> request(const Arguments&, const Environment&) { return Errc::not_implemented; }
}  // namespace
extern const Command kSiteAdd{.name = "site add", .summary = "Not built.", .request = request};
extern const Command kSiteSet{.name = "site set", .summary = "Not built.", .request = request};
extern const Command kSiteRemove{.name = "site remove", .summary = "Not built.", .request = request};

}  // namespace firn::cli
