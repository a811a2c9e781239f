#pragma once

#include <array>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/config/config.h"
#include "firn/config/settings.h"

namespace firn::config {

/// The origin of a value, in rising order of precedence.
enum class Source : std::uint8_t { file, minio, firn, flag };

/// A setting as given, before it is understood.
struct Value {
  Source source = Source::file;
  std::vector<std::string> words;
  /// The name that messages use, if it is not the setting's own flag, variable or key.
  std::string origin;
  /// Given by MinIO's flag, argument or variable, so MinIO's conventions apply.
  bool minio_syntax = false;
  /// `words` holds one text, which `normalise` splits if the setting is a list.
  bool is_one_text = false;
};

/// The configured values by key. Unset where the default applies.
using Values = std::array<std::optional<Value>, kKeys>;
using Warnings = std::vector<std::string>;

inline std::optional<Value>& given(Values& values, Key key) { return values[static_cast<std::size_t>(key)]; }
inline const std::optional<Value>& given(const Values& values, Key key) {
  return values[static_cast<std::size_t>(key)];
}

/// Replaces each value of `under` for which `over` has one.
void lay_over(Values& under, const Values& over);

/// The parsed command line: settings, or text to print.
struct CommandLine {
  Values values;
  std::string config_path;
  std::optional<std::string> printed;
  bool server = false;        ///< It has MinIO's `server` command.
  bool minio_syntax = false;  ///< It has that command or any of MinIO's flags.
  std::string config_dir;     ///< MinIO's --config-dir.
  Warnings warnings, unsupported;
};

Result<CommandLine> read_command_line(int argc, const char* const* argv);

/// Parses a YAML file's bytes. Errc::invalid_argument names the line of a syntax error, an unknown or repeated key, or
/// a second document. `path` is only for messages.
Result<Values> parse_yaml(const std::string& bytes, const std::string& path, const Environment& environment);

/// Ignores letter case and accepts "-" for "_". Null if there is no such setting.
const Setting* find_yaml_key(std::string_view name);

/// Parses and validates the values. Error messages are for the operator.
Result<Config> understand(const Values& values);
/// The drive directories that `values` name, of all nodes if they are URLs. Empty if the setting is invalid.
std::vector<std::filesystem::path> named_directories(const Values& values);

/// One setting, read as its kind; the default's text when it was not given.
std::string text_of(const Values& values, Key key);
std::vector<std::string> words_of(const Values& values, Key key);
/// A count, bytes or seconds, according to the setting's kind.
Result<std::uint64_t> number_of(const Values& values, Key key);
Result<bool> boolean_of(const Values& values, Key key);
bool has_minio_syntax(const Values& values, Key key);

/// How an error names a setting: by where its value came from.
std::string name_of(const Values& values, Key key);
/// An Errc::invalid_argument about one setting.
Error bad_value(const Values& values, Key key, const std::string& why);

}  // namespace firn::config
