#include "sources.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "env_file.h"
#include "firn/config/ellipses.h"
#include "minio.h"
#include "paths.h"
#include "text.h"

namespace firn::config {
namespace {

constexpr std::string_view kListSeparators = " ,\t\r\n";

/// Further names for the settings of kSettings. A later row overrides an earlier one, and kSettings overrides all.
constexpr auto kMinioAliases = std::to_array<std::pair<Key, std::string_view>>({
    {Key::root_user, "MINIO_ACCESS_KEY"},
    {Key::root_password, "MINIO_SECRET_KEY"},
    {Key::region, "MINIO_SITE_REGION"},
    {Key::region, "MINIO_REGION_NAME"},
    {Key::drives, "MINIO_ENDPOINTS"},
    {Key::drives, "MINIO_ARGS"},
});

Error invalid_variable(const std::string& name, const std::string& why) {
  return client_error(Errc::invalid_argument, name + ": " + why);
}

/// MinIO's image presets its _FILE variables to these names, whether or not such files are mounted.
bool is_preset(std::string_view path) {
  return path == "access_key" || path == "secret_key" || path == "kms_master_key" || path == "config.env";
}

Result<> read_env_file(Variables& variables, Warnings& warnings) {
  const std::string name = "MINIO_CONFIG_ENV_FILE";
  const auto path = clean_path(variables.text(name), variables.environment());
  if (!path) return invalid_variable(name, path.error().message);
  if (path->empty()) return {};
  const auto bytes = read_file(*path);
  if (bytes.code() == Errc::not_found && is_preset(*path)) return {};
  if (!bytes) return invalid_variable(name, bytes.error().message);
  auto file = parse_env_file(*bytes, *path, variables.environment());
  if (!file) return invalid_variable(name, file.error().message);
  warnings.insert(warnings.end(), file->warnings.begin(), file->warnings.end());
  if (bytes->empty()) warnings.push_back(name + ": " + *path + " is empty");
  variables.overlay(std::move(file->variables));
  return {};
}

/// The content of the file that the variable `name` points to; empty if the variable is not set.
Result<std::string> read_secret_file(const std::string& name, Variables& variables) {
  auto path = clean_path(variables.text(name), variables.environment());
  if (!path) return invalid_variable(name, path.error().message);
  if (path->empty()) return path;
  // As on MinIO, a relative name is first taken as that of a Docker secret.
  Result<std::string> bytes = path->starts_with('/') ? Errc::not_found : read_file("/run/secrets/" + *path);
  if (!bytes) bytes = read_file(*path);
  if (bytes.code() == Errc::not_found && is_preset(*path)) return std::string();
  const auto text = bytes ? decode_text(*bytes) : bytes;
  if (!text) return client_error(text.error().code, name + ": " + text.error().message);
  const auto secret = trim(*text);
  if (secret.empty()) return invalid_variable(name, *path + " is empty");
  if (secret.find('\n') != std::string_view::npos) {
    return invalid_variable(name, *path + " has several lines; it must contain only the secret");
  }
  return std::string(secret);
}

/// Reads the variable `name`, and NAME_FILE for a secret.
Result<> read_variable(Key key, const std::string& name, Variables& variables, Settings& settings) {
  if (name.empty()) return {};
  const bool minio = name.starts_with("MINIO_");
  const bool secret = setting(key).kind == Kind::secret;
  Value value{.source = minio ? Source::minio : Source::firn, .origin = name, .minio_syntax = minio};
  // A service file may leave a variable blank: it counts as not given.
  if (!variables.text(name).empty()) value.words = {variables.find(name)};
  const auto content = secret ? read_secret_file(name + "_FILE", variables) : std::string();
  if (content.code() == Errc::not_found && minio && !value.words.empty()) {
    settings.warnings.push_back(content.error().message + "; using " + name);
  } else if (!content) {
    return client_error(Errc::invalid_argument, content.error().message);
  } else if (!content->empty()) {
    if (!value.words.empty() && trim(value.words.front()) != *content) {
      if (!minio) return invalid_variable(name, name + "_FILE is set too, with a different value; remove one of them");
      settings.warnings.push_back(name + " and " + name + "_FILE differ; the file takes precedence");
    }
    value.words = {*content};
    value.origin += "_FILE";
  }
  value.is_one_text = true;
  if (!value.words.empty()) given(settings.values, key) = std::move(value);
  return {};
}

Result<> read_variables(std::string_view Setting::* column, Variables& variables, Settings& settings) {
  for (const auto& row : kSettings) {
    if (auto read = read_variable(row.key, std::string(row.*column), variables, settings); !read) return read;
  }
  return {};
}

Result<CommandLine> read_minio_options(Variables& variables) {
  const std::string name = "MINIO_OPTS";
  const auto words = split_quoted(variables.text(name), " \t\r\n");
  if (!words) return invalid_variable(name, words.error().message);
  if (words->empty()) return CommandLine{};
  std::vector<const char*> argv{"firnd", "server"};
  for (const auto& word : *words) argv.push_back(word.c_str());
  auto line = read_command_line(static_cast<int>(argv.size()), argv.data());
  if (!line) return invalid_variable(name, line.error().message);
  if (line->printed || !line->config_path.empty()) {
    return invalid_variable(name, "--config, --help and --version belong on the command line");
  }
  for (const auto& row : kSettings) {
    auto& value = given(line->values, row.key);
    if (!value) continue;
    value->origin = name_of(line->values, row.key) + " in " + name;
    value->source = Source::minio;
  }
  return line;
}

bool lists_drives(Key key) { return key == Key::drives || key == Key::metadata_drives; }

Result<> check_directories(const std::string& word, Key key) {
  const auto names = lists_drives(key) ? expand_ellipses(word) : std::vector{word};
  if (!names) return {};  // Reported when the ranges are expanded for use.
  for (const auto& name : *names) {
    // In a URL, only the part after the host is a directory.
    const auto scheme_end = key == Key::drives ? name.find("://") : std::string::npos;
    const auto start = scheme_end == std::string::npos ? 0 : std::min(name.find('/', scheme_end + 3), name.size());
    if (auto plain = check_no_pattern(name.substr(start)); !plain) return plain;
  }
  return {};
}

Result<> normalise_word(std::string& word, const Setting& row, Source source, const Environment& environment) {
  if (row.kind != Kind::path && !lists_drives(row.key)) {
    word = std::string(unquote(word));
    return {};
  }
  // The YAML parser has expanded its values already.
  auto path = source == Source::file ? word : expand_variables(word, environment);
  if (path) path = clean_path(*path, environment);
  if (!path) return std::move(path).error();
  word = *std::move(path);
  return row.key == Key::data || lists_drives(row.key) ? check_directories(word, row.key) : Result<>();
}

/// Quotes and dollar signs are legal in a secret, and a client that reads the same variable keeps them too.
void normalise_secret(Values& values, Key key, Warnings& warnings) {
  auto& value = *given(values, key);
  auto& secret = value.words.front();
  secret = std::string(trim(secret));
  if (unquote(secret) != secret) {
    warnings.push_back(name_of(values, key) +
                       " is enclosed in quotes, and they are part of the value; remove them if that is not intended");
  } else if (value.source != Source::file && secret.starts_with("${") && secret.ends_with('}')) {
    warnings.push_back(name_of(values, key) +
                       " looks like an unexpanded variable, and is used as written; set it to the secret itself");
  }
}

Result<> normalise_value(Value& value, const Setting& row, const Environment& environment) {
  if (row.kind == Kind::words && value.is_one_text) {
    auto words = split_quoted(unquote(value.words.front()), kListSeparators);
    if (!words) return std::move(words).error();
    value.words = *std::move(words);
    value.is_one_text = false;
  }
  for (auto& word : value.words) {
    if (auto clean = normalise_word(word, row, value.source, environment); !clean) return clean;
  }
  return {};
}

void add_notes(Settings& settings, const CommandLine& line) {
  settings.warnings.insert(settings.warnings.end(), line.warnings.begin(), line.warnings.end());
  settings.unsupported.insert(settings.unsupported.end(), line.unsupported.begin(), line.unsupported.end());
}

}  // namespace

const char* Variables::find(const std::string& name) {
  read_.insert(name);
  const auto found = file_.find(name);
  return found == file_.end() ? process_(name.c_str()) : found->second.c_str();
}

std::string Variables::text(const std::string& name) {
  const char* value = find(name);
  return value == nullptr ? std::string() : std::string(unquote(value));
}

Environment Variables::environment() {
  return [this](const char* name) { return find(name); };
}

Result<> normalise(Values& values, const Environment& environment, Warnings& warnings) {
  for (const auto& row : kSettings) {
    auto& value = given(values, row.key);
    if (!value) continue;
    if (row.kind == Kind::secret) {
      normalise_secret(values, row.key, warnings);
    } else if (const auto clean = normalise_value(*value, row, environment); !clean) {
      return bad_value(values, row.key, clean.error().message);
    }
  }
  return {};
}

Result<Settings> read_settings(const CommandLine& line, const std::string& yaml, Variables& variables) {
  Settings settings{.server = line.server};
  if (auto read = read_env_file(variables, settings.warnings); !read) return std::move(read).error();
  auto file = parse_yaml(yaml, line.config_path, variables.environment());
  if (!file) return std::move(file).error();
  settings.values = *std::move(file);
  for (const auto& [key, name] : kMinioAliases) {
    if (auto read = read_variable(key, std::string(name), variables, settings); !read) return std::move(read).error();
  }
  if (auto read = read_variables(&Setting::minio, variables, settings); !read) return std::move(read).error();
  const auto options = read_minio_options(variables);
  if (!options) return options.error();
  lay_arguments_over(settings.values, options->values, settings.warnings);
  if (auto read = read_variables(&Setting::variable, variables, settings); !read) return std::move(read).error();
  lay_arguments_over(settings.values, line.values, settings.warnings);
  add_notes(settings, *options);
  add_notes(settings, line);
  const auto environment = variables.environment();
  if (auto clean = normalise(settings.values, environment, settings.warnings); !clean) return std::move(clean).error();
  const auto& config_dir = line.config_dir.empty() ? options->config_dir : line.config_dir;
  if (auto found = find_certificates(settings, config_dir, environment); !found) return std::move(found).error();
  return settings;
}

}  // namespace firn::config
