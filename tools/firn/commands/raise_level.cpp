#include <fmt/format.h>

#include "command.h"
#include "json_fields.h"
#include "request.h"

namespace firn::cli {
namespace {

Result<boost::json::object> request_raise_level(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "level");
}

Report render_raise_level(const boost::json::object& status, const Arguments&) {
  return {fmt::format("The feature level is {}.\n", number_in(object_at(status, "metadata"), "feature_level"))};
}

}  // namespace

extern const Command kRaiseLevel{.name = "raise-level",
                                 .summary = "Enable the features of this release after all nodes are upgraded.",
                                 .request = request_raise_level,
                                 .render = render_raise_level,
                                 .details = "This cannot be undone. Older releases cannot open the drives afterwards."};

}  // namespace firn::cli
