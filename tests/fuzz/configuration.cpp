// Settings as a YAML file, an environment file and a single value: understood within every bound, or rejected with a
// message.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/assert.h"
#include "firn/config/config.h"
#include "firn/config/quantities.h"
#include "src/env_file.h"
#include "src/sources.h"
#include "src/text.h"
#include "src/values.h"  // "values.h" alone is glibc's.

namespace {

using namespace firn;

const char* only_home(const char* name) { return std::string_view(name) == "HOME" ? "/home/fuzz" : nullptr; }

template <class T>
bool accepted(const Result<T>& result) {
  FIRN_ASSERT(result || (result.code() == Errc::invalid_argument && !result.error().message.empty()));
  return result.has_value();
}

void check_values(config::Values values) {
  config::Warnings warnings;
  if (!accepted(config::normalise(values, only_home, warnings))) return;
  const auto config = config::understand(values);
  if (!accepted(config)) return;
  FIRN_ASSERT((!config->drives.empty() || config->cluster) && config->connections_max > 0 && !config->region.empty());
  for (const auto& drive : config->drives) FIRN_ASSERT(drive.is_absolute() && (drive.has_filename() || drive == "/"));
  if (config->root) FIRN_ASSERT(config::check_root_credential(*config->root));
  if (config->initial_erasure) FIRN_ASSERT(erasure::valid(*config->initial_erasure));
}

/// Takes only the settings' own variables: the others name files, and the fuzzer must not open any.
void check_env_file(const std::string& text) {
  const auto file = config::parse_env_file(text, "file", only_home);
  if (!accepted(file)) return;
  config::Values values;
  for (const auto& row : config::kSettings) {
    for (const auto name : {row.minio, row.variable}) {
      const auto found = file->variables.find(std::string(name));
      if (found == file->variables.end()) continue;
      config::given(values, row.key) = config::Value{.source = config::Source::minio,
                                                     .words = {found->second},
                                                     .minio_syntax = name == row.minio,
                                                     .is_one_text = true};
    }
  }
  check_values(values);
}

void check_single_value(const std::string& text) {
  if (const auto bytes = config::parse_size(text))
    FIRN_ASSERT(config::parse_size(std::to_string(*bytes) + "B") == bytes);
  if (const auto seconds = config::parse_duration(text)) FIRN_ASSERT(config::parse_duration(" " + text) == seconds);
  if (const auto duration = config::parse_go_duration(text)) FIRN_ASSERT(duration->count() >= 0);
  if (const auto decoded = config::decode_text(text); accepted(decoded)) {
    FIRN_ASSERT(decoded->find_first_of(std::string_view("\r\0", 2)) == std::string::npos);
  }
  const auto words = config::split_quoted(text, " \t\r\n");  // As MINIO_OPTS.
  if (!accepted(words)) return;
  std::vector<const char*> argv{"firnd", "server"};
  for (const auto& word : *words) argv.push_back(word.c_str());
  const auto line = config::read_command_line(static_cast<int>(argv.size()), argv.data());
  if (accepted(line)) check_values(line->values);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  if (const auto values = config::parse_yaml(text, "file", only_home); accepted(values)) check_values(*values);
  check_env_file(text);
  check_single_value(text);
  return 0;
}
