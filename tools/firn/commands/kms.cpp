#include <string>

#include "identity_commands.h"
#include "json_fields.h"
#include "progress.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using boost::json::object;

constexpr Option kRotateOptions[]{
    {"--from", Option::Kind::text, "NAME", "Move only the keys under this master key."},
    {"--to", Option::Kind::text, "NAME", "Move the keys to this master key. With --from alone: the default key."}};

Result<object> request_kms_status(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", "kms");
}

Report render_kms_status(const object& result, const Arguments&) {
  constexpr Field kColumns[]{{"MASTER KEY", "name"},
                             {"SOURCE", "source"},
                             {"BUCKET KEYS", "bucket_keys"},
                             {"SEALING KEYS", "sealing_keys"},
                             {"PROBLEM", "problem"}};
  const std::string name = text_at(result, "default_key");
  Report report{name.empty() ? "No master key is configured.\n" : "The default master key is " + name + ".\n"};
  const auto keys = array_at(result, "master_keys");
  if (!keys.empty()) report.text += "\n" + format_rows(result, "master_keys", kColumns);
  for (const auto& key : keys) {
    if (!text_at(key.as_object(), "problem").empty()) report.exit_code = ExitCode::damage_found;
  }
  return report;
}

Result<object> request_rotate(const Arguments& arguments, const Environment& environment) {
  const Progress progress(detect_terminal(arguments, environment), "Rewrapping the keys",
                          "The rotation continues on the server. It is safe to repeat the command.");
  return call(arguments, environment, "POST", "kms/rotate",
              {{"from", arguments.text("--from")}, {"to", arguments.text("--to")}});
}

Report render_rotate(const object& result, const Arguments&) {
  return {"Rewrapped " + format_count(number_in(result, "rewrapped_keys"), "key") + ".\n"};
}

Result<object> request_dismiss(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "kms/dismiss");
}

Report render_dismiss(const object& result, const Arguments&) {
  std::string text;
  for (const auto& name : array_at(result, "dismissed")) {
    text += "Key " + std::string(name.as_string()) + " is no longer in the health list.\n";
  }
  return {text.empty() ? "All keys are usable.\n" : text};
}

constexpr Command kKmsCommands[]{
    {"kms", "Check and rotate the master keys of encryption."},
    {"kms status",
     "Test each master key, and count the keys that it wraps.",
     {},
     request_kms_status,
     render_kms_status,
     "Exits with 3 if a master key is unusable."},
    {"kms rotate", "Wrap the stored keys again, without rewriting objects.", kRotateOptions, request_rotate,
     render_rotate, "Without options, each key moves to the newest version of its master key. It can be repeated."},
    {"kms dismiss",
     "Remove lost master keys from the health list.",
     {},
     request_dismiss,
     render_dismiss,
     "Nothing is deleted. If a key turns up, configure it again."},
};

}  // namespace

std::span<const Command> kms_commands() { return kKmsCommands; }

}  // namespace firn::cli
