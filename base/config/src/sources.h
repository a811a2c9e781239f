#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "values.h"

namespace firn::config {

/// The process's variables, overlaid by those of MINIO_CONFIG_ENV_FILE. Records which ones were read.
class Variables {
 public:
  explicit Variables(Environment process) : process_(std::move(process)) {}

  /// Null if it is not set.
  const char* find(const std::string& name);
  /// Trimmed and unquoted; empty if it is not set.
  std::string text(const std::string& name);
  /// Valid as long as this object.
  Environment environment();

  void overlay(std::map<std::string, std::string> variables) { file_ = std::move(variables); }
  const std::map<std::string, std::string>& from_file() const { return file_; }
  bool was_read(const std::string& name) const { return read_.contains(name); }

 private:
  Environment process_;
  std::map<std::string, std::string> file_;
  std::set<std::string> read_;
};

/// Everything that was given, merged by precedence.
struct Settings {
  Values values;
  Warnings warnings;
  /// Requests for protection that Firn does not provide.
  Warnings unsupported;
  bool server = false;  ///< Started as `firnd server`.
  std::string ca_directory = {};
};

/// Reads all sources, and normalises each value once. `yaml` holds the bytes of the --config file.
Result<Settings> read_settings(const CommandLine& line, const std::string& yaml, Variables& variables);

/// Removes white space and quotes, splits lists from variables and expands paths, according to each setting's kind.
Result<> normalise(Values& values, const Environment& environment, Warnings& warnings);

}  // namespace firn::config
