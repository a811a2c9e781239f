// firn verify and firn fsck.
#include <fmt/format.h>

#include "command.h"
#include "firn/base/try.h"
#include "job_run.h"
#include "json_fields.h"
#include "peers.h"
#include "progress.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

/// Longer lists are cut. --json has all entries.
constexpr std::size_t kLinesMax = 100;

std::string indented_lines(const boost::json::array& texts) {
  std::string lines;
  for (std::size_t i = 0; i < texts.size() && i < kLinesMax; ++i) {
    if (texts[i].is_string()) lines += "  " + printable(std::string(texts[i].as_string())) + "\n";
  }
  if (texts.size() > kLinesMax) lines += fmt::format("  and {} more (see --json)\n", texts.size() - kLinesMax);
  return lines;
}

std::string upload_lines(const boost::json::array& uploads) {
  if (uploads.empty()) return {};
  boost::json::array lines;
  for (const auto& each : uploads) {
    const auto& upload = each.as_object();
    lines.emplace_back(fmt::format("{}/{} (upload {})", text_at(upload, "bucket"), text_at(upload, "key"),
                                   text_at(upload, "upload_id")));
  }
  return "Abort these multipart uploads, which have an unreadable part:\n" + indented_lines(lines);
}

std::string unreadable_lines(const boost::json::object& result) {
  const auto objects = object_at(result, "unreadable_objects");
  if (const auto why = text_at(objects, "why_unknown"); !why.empty()) {
    return "Could not list the unreadable objects: " + why + "\n";
  }
  const auto count = number_in(objects, "count");
  const std::string uploads = upload_lines(array_at(objects, "uploads"));
  if (count == 0) return uploads;
  return fmt::format("{}{} partly or fully unreadable:\n", flag_in(objects, "more") ? "More than " : "",
                     format_count(count, "object")) +
         indented_lines(array_at(objects, "names")) + uploads;
}

Report with_verdict(const std::string& text, const boost::json::object& result) {
  const auto problems = number_in(result, "problems");
  if (problems == 0) return {text + "No problems found.\n"};
  return {text + format_count(problems, "problem") + " found.\n", ExitCode::damage_found};
}

constexpr Option kVerifyOptions[]{kAttach};

Result<boost::json::object> run_check(const Arguments& arguments, const Environment& environment,
                                      const std::string& name, const std::string& verb) {
  TRY_LET(const AdminClient endpoint, connect(arguments, environment));
  const bool attaches = arguments.flag("--attach");
  TRY_LET(const AdminClient server, node_of_job(endpoint, "jobs/" + name, attaches ? JobUse::follow : JobUse::start));
  Progress progress(server.terminal(), verb, continues_on_server(name));
  return run_job(server, {.name = name, .attach = attaches}, [&](const boost::json::object& now) {
    progress.update(activity_of(text_at(now, "phase") == "metadata" ? verb + " the metadata" : verb, now));
  });
}

Result<boost::json::object> request_verify(const Arguments& arguments, const Environment& environment) {
  return run_check(arguments, environment, "verify", "Verifying");
}

Report render_verify(const boost::json::object& verify, const Arguments&) {
  const auto metadata = object_at(verify, "metadata");
  const auto extents = object_at(verify, "extents");
  std::string text =
      fmt::format("metadata  {}, {}, {} inconsistent\n", format_count(number_in(metadata, "rows"), "row"),
                  format_count(number_in(metadata, "objects"), "object"), number_in(metadata, "problems"));
  text += indented_lines(array_at(metadata, "details"));
  if (const auto repaired = number_in(metadata, "copies_repaired"); repaired > 0) {
    text += fmt::format("  {} repaired from another drive\n", format_count(repaired, "damaged file"));
  }
  text += fmt::format("extents   {}, {}; {} damaged, {} unreadable\n",
                      format_count(number_in(extents, "checked"), "extent"), format_bytes(number_in(extents, "bytes")),
                      number_in(extents, "damaged"), number_in(extents, "unreadable"));
  text += indented_lines(array_at(extents, "details")) + unreadable_lines(verify);
  if (const auto count = number_in(extents, "short_of_a_drive"); count > 0) {
    text += fmt::format("  {} with a shard on a drive that is out\n", format_count(count, "extent"));
  }
  if (number_in(extents, "damaged") > 0) {
    text +=
        "Damaged extents have lost no data: they are readable, and queued for repair.\n"
        "They are expected until repair has filled a replaced or empty drive. `firn status` shows the progress.\n";
  }
  return with_verdict(text, verify);
}

Result<boost::json::object> request_fsck(const Arguments& arguments, const Environment& environment) {
  return run_check(arguments, environment, "fsck", "Comparing");
}

Report render_fsck(const boost::json::object& fsck, const Arguments&) {
  const auto missing = object_at(fsck, "missing");
  const auto orphaned = object_at(fsck, "orphaned");
  std::string text =
      fmt::format("compared    {} in metadata with {} on drives\n", format_count(number_in(fsck, "extents"), "extent"),
                  format_count(number_in(fsck, "records"), "record"));
  const auto unreadable = number_in(object_at(fsck, "unreadable"), "extents");
  text += fmt::format(
      "missing     {} of {}; repair rebuilds them{}\n", format_count(number_in(missing, "records"), "record"),
      format_count(number_in(missing, "extents"), "extent"), unreadable == 0 ? "" : ", except in unreadable extents");
  text += fmt::format("unreadable  {}\n", format_count(unreadable, "extent"));
  text +=
      fmt::format("orphaned    {}, {}; garbage collection removes them\n",
                  format_count(number_in(orphaned, "records"), "record"), format_bytes(number_in(orphaned, "bytes")));
  text += indented_lines(array_at(fsck, "details")) + unreadable_lines(fsck);
  for (const auto& drive : array_at(fsck, "unchecked_drives")) {
    text += fmt::format("  drive {} was skipped: it is out or unreachable\n", drive.to_number<unsigned>());
  }
  return with_verdict(text, fsck);
}

}  // namespace

extern const Command kVerify{
    .name = "verify",
    .summary = "Check the metadata, and check all object data against its parity.",
    .options = kVerifyOptions,
    .request = request_verify,
    .render = render_verify,
    .details =
        "Reads all shards of all objects, so it is slower than a scrub. Damaged shards are queued for repair. "
        "Unreadable objects are listed by name."};

extern const Command kFsck{
    .name = "fsck",
    .summary = "Find missing and orphaned shards by comparing the metadata with the drives.",
    .options = kVerifyOptions,
    .request = request_fsck,
    .render = render_fsck,
    .details =
        "Reads only the metadata and the drives' indexes, and is safe while clients read and write. Missing "
        "shards are queued for repair. Unreadable objects are listed by name."};

}  // namespace firn::cli
