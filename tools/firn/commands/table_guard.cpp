#include "command.h"
#include "json_fields.h"
#include "request.h"

namespace firn::cli {
namespace {

constexpr Option kOptions[]{
    {"TABLE", Option::Kind::text, "", "WAREHOUSE/NAMESPACE.TABLE. Put a backslash before a dot within a name.", true},
    {"STATE", Option::Kind::choice, "on|off", "With off, S3 can delete and overwrite the table's live files.", true},
};

Result<boost::json::object> request(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "tables/guard",
              {{"table", arguments.text("TABLE")}, {"state", arguments.text("STATE")}});
}

Report render(const boost::json::object& result, const Arguments& arguments) {
  return {"The guard of " + text_at(result, "table") + " is " + arguments.text("STATE") + ".\n"};
}

}  // namespace

extern const Command kTableGuard{.name = "table guard",
                                 .summary = "Switch the protection of a table's live files on or off.",
                                 .options = kOptions,
                                 .request = request,
                                 .render = render};

}  // namespace firn::cli
