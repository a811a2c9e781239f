#include <string>

#include "command.h"
#include "job_run.h"

namespace firn::cli {

extern const Command kScrub, kVerify, kFsck;

namespace {

constexpr Option kCheckOptions[]{
    {"--level", Option::Kind::choice, "index|checksums|parity",
     "How much to read. index runs fsck, checksums runs scrub, and parity runs verify. Default: index."},
    {"--rate", Option::Kind::bytes, "BYTES", "For checksums: the read limit per drive and second, such as 50MiB."},
    kAttach,
};

const Command& check_at_level(const Arguments& arguments) {
  const std::string& level = arguments.text("--level");
  if (level == "parity") return kVerify;
  return level == "checksums" ? kScrub : kFsck;
}

Result<boost::json::object> request_check(const Arguments& arguments, const Environment& environment) {
  const Command& check = check_at_level(arguments);
  if (arguments.number("--rate") != 0 && &check != &kScrub) return usage("--rate needs --level checksums");
  return check.request(arguments, environment);
}

Report render_check(const boost::json::object& result, const Arguments& arguments) {
  Report report = check_at_level(arguments).render(result, arguments);
  if (arguments.text("--level").empty()) {
    report.text +=
        "\nThis compared the metadata with the drives' indexes, and read no object data. To read it, run:\n"
        "  firn check --level checksums   checks every record on every drive\n"
        "  firn check --level parity      checks the metadata, and every object against its parity\n";
  }
  return report;
}

}  // namespace

extern const Command kCheck{
    .name = "check",
    .summary = "Check the stored data: its index, its checksums or its parity.",
    .options = kCheckOptions,
    .request = request_check,
    .render = render_check,
    .details =
        "Use index after a crash or a restore: it finds missing and orphaned shards, and reads no data. Use checksums "
        "if you suspect a drive: it reads every record once. Use parity for the most thorough and slowest check. All "
        "are safe while clients read and write, and queue what they find for repair."};

}  // namespace firn::cli
