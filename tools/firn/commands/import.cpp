#include "command.h"

namespace firn::cli {

// SKELETON
namespace {
Result<boost::json::object> request(const Arguments&, const Environment&) { return Errc::not_implemented; }
}  // namespace
extern const Command kImport{.name = "import", .summary = "Not built.", .request = request};

}  // namespace firn::cli
