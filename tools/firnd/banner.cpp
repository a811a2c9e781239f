#include "banner.h"

#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "firn/base/log.h"
#include "firn/node/offline/access.h"

namespace firn::server {
namespace {

std::string one_directory_note(const config::Config& config) {
  if (config.data_directory.empty() || config.cluster) return {};
  return "all drives are in one directory: the data does not survive the loss of that disk";
}

std::string json_banner(const config::Config& config, const Started& started, const std::string& url) {
  boost::json::object line{{"message", "started"},
                           {"version", FIRN_VERSION},
                           {"endpoint", url},
                           {"region", config.region},
                           {"drives", started.drives},
                           {"drives_in", started.drives_in},
                           {"erasure", config::to_string(started.shape)},
                           {"first_start", started.first_start}};
  if (!started.console_url.empty()) line["console"] = started.console_url;
  if (!config.anonymous) line["access_key"] = started.access_key;
  if (!started.root_file.empty()) line["credentials_file"] = started.root_file;
  if (const auto note = one_directory_note(config); !note.empty()) line["note"] = note;
  return boost::json::serialize(line) + "\n";
}

}  // namespace

std::string root_announcement(const config::Config::Credential& pair) {
  return fmt::format(
      "\n  The root credential, shown only once:\n\n    AWS_ACCESS_KEY_ID={}\n    AWS_SECRET_ACCESS_KEY={}\n\n",
      pair.user, pair.password);
}

std::string banner(const config::Config& config, const Started& started) {
  const std::string url = config.server_url.empty() ? endpoint(config, started.port) : config.server_url;
  if (config.quiet) {
    // Nothing else tells the operator these two facts.
    if (!started.root_file.empty()) log::info("the root credential is in {}", started.root_file);
    if (const auto note = one_directory_note(config); !note.empty()) log::info("{}", note);
    return {};
  }
  if (config.log_json) return json_banner(config, started, url);
  const std::string access_key = config.anonymous ? "..." : started.access_key;
  std::string text = fmt::format("Firn {}{}\n", FIRN_VERSION, started.first_start ? ", first start" : "");
  text += fmt::format("  S3        {}   region {}\n", url, config.region);
  if (!started.console_url.empty()) text += fmt::format("  console   {}\n", started.console_url);
  text += fmt::format("  drives    {} of {} in, erasure coding {}, first drive {}\n", started.drives_in, started.drives,
                      config::to_string(started.shape), config.drives.front().string());
  if (const auto note = one_directory_note(config); !note.empty()) text += fmt::format("  note      {}\n", note);
  text += fmt::format("  user      {}\n", access_key);
  if (!started.root_file.empty()) text += fmt::format("  secret    in {}\n", started.root_file);
  const std::string credentials = started.root_file.empty()
                                      ? fmt::format("AWS_ACCESS_KEY_ID={} AWS_SECRET_ACCESS_KEY=...", access_key)
                                      : fmt::format("env $(cat {})", started.root_file);
  text += fmt::format("\n  {} aws --endpoint-url {} --region {} s3 ls\n\n", credentials, url, config.region);
  return text;
}

}  // namespace firn::server
