#include "literal.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <system_error>

#include "text.h"

namespace firn::config {
namespace {

namespace fs = std::filesystem;

/// docs/internals/formats/drive.md.
constexpr std::string_view kIdentityFile = "firn.drive";

bool known_to_first_release(Key key) { return key <= Key::peer_tls_key; }

Value literal_value(const Setting& row, Source source, const std::string& text) {
  return {.source = source,
          .words = row.kind == Kind::words ? split_at(text, " ,\t\n") : std::vector{text},
          .minio_syntax = source == Source::minio};
}

/// The first document counts, and the last of repeated keys.
void read_literal_map(const YAML::Node& root, LiteralSettings& literal) {
  literal.complete &= root.IsMap() || root.IsNull();
  if (!root.IsMap()) return;
  for (const auto& entry : root) {
    const Setting* row = find_yaml_key(entry.first.Scalar());
    const bool list = row != nullptr && row->kind == Kind::words && entry.second.IsSequence();
    if (row == nullptr || !known_to_first_release(row->key) || (!list && !entry.second.IsScalar())) {
      literal.complete = false;
      continue;
    }
    literal.complete &= row->yaml == entry.first.Scalar();
    auto& value = given(literal.values, row->key).emplace(literal_value(*row, Source::file, entry.second.Scalar()));
    if (!list) continue;
    for (const auto& item : entry.second) value.words.push_back(item.Scalar());
  }
}

void read_literal_variable(const Setting& row, std::string_view name, Variables& variables, Values& values) {
  const char* text = name.empty() ? nullptr : variables.find(std::string(name));
  if (text == nullptr || *text == '\0') return;
  given(values, row.key) = literal_value(row, name == row.minio ? Source::minio : Source::firn, text);
}

bool any_has(const std::vector<fs::path>& directories, std::string_view file) {
  return std::ranges::any_of(directories, [&](const fs::path& directory) {
    std::error_code ignored;
    return fs::exists(directory / file, ignored);
  });
}

bool keep_directories(const LiteralSettings& literal, Settings& settings) {
  const auto before = named_directories(literal.values);
  const auto normalised = named_directories(settings.values);
  auto dropped = before;
  std::erase_if(dropped, [&](const auto& path) { return std::ranges::find(normalised, path) != normalised.end(); });
  const auto kept = std::ranges::find_if(dropped, [](const auto& path) { return holds_a_drive({path}); });
  if (kept == dropped.end() || !formatted_by_first_release(before)) return false;
  // A store in the default directory is no reason to pass over one that is named.
  const bool named = given(literal.values, Key::data) || given(literal.values, Key::drives);
  if (!named && (!literal.complete || holds_a_drive(normalised))) return false;
  for (const Key key : {Key::data, Key::drives}) given(settings.values, key) = given(literal.values, key);
  const auto& values = literal.values;
  settings.warnings.push_back(
      name_of(values, given(values, Key::drives) ? Key::drives : Key::data) + ": using the literal path \"" +
      kept->string() + "\", where Firn 0.1.0 created a drive" +
      (normalised.empty() ? "" : ", instead of the normalised \"" + normalised.front().string() + "\"") +
      ". To change that, stop the server, move the drives and correct the setting");
  return true;
}

Config::Credential root_of(const Values& values) {
  return {text_of(values, Key::root_user), text_of(values, Key::root_password)};
}

/// The settings that clients or other nodes depend on, as far as 0.1.0 could have used their literal values.
std::vector<Key> keys_to_keep(const LiteralSettings& literal, const Values& normalised) {
  const auto& values = literal.values;
  std::vector<Key> keys;
  if (check_root_credential(root_of(values))) keys = {Key::root_user, Key::root_password};
  if (text_of(values, Key::cluster_key).size() >= kClusterKeyBytesMin) keys.push_back(Key::cluster_key);
  for (const Key key : {Key::metrics_token, Key::zone}) {
    const auto text = text_of(values, key);
    if (!text.empty() && trim(text) == text) keys.push_back(key);
  }
  const auto config = understand(values);
  if (!literal.complete || !config) return keys;
  // A MINIO_ variable that 0.1.0 ignored must not open a port or the metrics, or replace the stored credential.
  for (const Key key : {Key::listen, Key::console_address, Key::metrics_public, Key::root_user, Key::root_password}) {
    if (given(normalised, key) && given(normalised, key)->source == Source::minio) keys.push_back(key);
  }
  // Clients, and the nodes that are not upgraded yet, expect TLS to stay as it is.
  const auto& certs_dir = given(normalised, Key::certs_dir);
  if (!given(values, Key::tls_cert) && certs_dir && certs_dir->source == Source::minio) {
    keys.insert(keys.end(), {Key::tls_cert, Key::tls_key, Key::peer_tls_ca});
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace

LiteralSettings read_literally(const CommandLine& line, const std::string& yaml, Variables& variables) {
  LiteralSettings literal{.complete = !line.minio_syntax};
  try {
    read_literal_map(YAML::Load(yaml), literal);
  } catch (const YAML::Exception&) {
    literal.complete = false;
  }
  for (const auto& row : kSettings) {
    const std::string name(row.variable);
    if (row.kind == Kind::secret) literal.new_variables |= !variables.text(name + "_FILE").empty();
    if (!known_to_first_release(row.key)) {
      // The package and the image set the console's address without the operator.
      literal.new_variables |= !variables.text(name).empty() && row.key != Key::console_address;
      // `firn` always passes allow_default_credentials, and must read the settings as its server does.
      literal.complete &= !given(line.values, row.key) || row.key == Key::allow_default_credentials;
      continue;
    }
    const bool added_later = row.key == Key::listen || row.key == Key::metrics_public;
    if (!added_later) read_literal_variable(row, row.minio, variables, literal.values);
    read_literal_variable(row, row.variable, variables, literal.values);
  }
  auto arguments = line.values;
  // As in lay_arguments_over: MINIO_VOLUMES overrides the directories after `server`.
  if (auto& volumes = given(literal.values, Key::drives);
      has_minio_syntax(literal.values, Key::drives) && has_minio_syntax(arguments, Key::drives)) {
    given(arguments, Key::drives)->words = volumes->words;
  }
  lay_over(literal.values, arguments);
  return literal;
}

bool holds_a_drive(const std::vector<fs::path>& directories) { return any_has(directories, kIdentityFile); }

bool formatted_by_first_release(const std::vector<fs::path>& directories) {
  return holds_a_drive(directories) && !any_has(directories, kNormalisedMark);
}

bool keep_literal_spelling(const LiteralSettings& literal, Settings& settings) {
  bool kept = keep_directories(literal, settings);
  auto keys = keys_to_keep(literal, settings.values);
  std::erase_if(keys, [&](Key key) { return words_of(literal.values, key) == words_of(settings.values, key); });
  if (keys.empty() || !formatted_by_first_release(named_directories(settings.values))) return kept;
  for (const Key key : keys) {
    const auto& row = setting(key);
    if (given(literal.values, key) && (row.kind == Kind::secret || key == Key::zone)) {
      settings.warnings.push_back(name_of(literal.values, key) +
                                  " is used literally, as Firn 0.1.0 did when it created these drives: white space, "
                                  "quotes and ${NAME} are part of the value, and no file overrides it. To change that, "
                                  "write the plain value there, or remove it and use a _FILE variable");
    } else {
      settings.warnings.push_back(name_of(settings.values, key) + " is ignored, as Firn 0.1.0 did when it created " +
                                  "these drives. Set " + std::string(row.variable) + " instead");
    }
    given(settings.values, key) = given(literal.values, key);
    kept = true;
  }
  return kept;
}

void offer_literal_secrets(const LiteralSettings& literal, Config& config) {
  const auto key = text_of(literal.values, Key::cluster_key);
  if (!config.cluster || key == config.cluster->key || key.size() < kClusterKeyBytesMin) return;
  const auto root = root_of(literal.values);
  config.cluster->other_secrets = Config::Secrets{key, check_root_credential(root) ? root : *config.root};
}

}  // namespace firn::config
