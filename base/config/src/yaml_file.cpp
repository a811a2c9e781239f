#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <optional>
#include <sstream>
#include <string_view>

#include "firn/base/ascii.h"
#include "text.h"
#include "values.h"

namespace firn::config {
namespace {

/// yaml-cpp 0.7 reports empty documents without end on some input, such as a lone comma.
constexpr int kDocumentsMax = 16;

/// Finds the first node that is not null.
class ContentFinder final : public YAML::EventHandler {
 public:
  std::optional<YAML::Mark> found;

  void OnDocumentStart(const YAML::Mark&) override {}
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t) override { note(mark); }
  void OnScalar(const YAML::Mark& mark, const std::string&, YAML::anchor_t, const std::string&) override { note(mark); }
  void OnSequenceStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t, YAML::EmitterStyle::value) override {
    note(mark);
  }
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t, YAML::EmitterStyle::value) override {
    note(mark);
  }
  void OnMapEnd() override {}

 private:
  void note(const YAML::Mark& mark) { found = found.value_or(mark); }
};

Error in_file(const std::string& path, const YAML::Mark& mark, const std::string& why) {
  return client_error(Errc::invalid_argument, path + ", line " + std::to_string(mark.line + 1) + ": " + why);
}

Result<> check_one_document(const std::string& text, const std::string& path) {
  std::istringstream stream(text);
  YAML::Parser parser(stream);
  for (int document = 0; document < kDocumentsMax; ++document) {
    ContentFinder content;
    if (!parser.HandleNextDocument(content)) return {};
    if (document == 0 || !content.found) continue;
    return in_file(path, *content.found, "a second YAML document begins here; merge it into the first one");
  }
  return client_error(Errc::invalid_argument, path + ": expected one YAML document of \"name: value\" lines");
}

Result<std::string> read_scalar(const YAML::Node& node, const Environment& environment) {
  const auto invalid = [](const char* why) { return client_error(Errc::invalid_argument, why); };
  if (node.IsNull()) return invalid("has no value; quote a value that begins with # or is ~ or null");
  if (!node.IsScalar()) return invalid("must be a single value");
  // Otherwise "!secret name" would yield "name". "!" alone marks a quoted scalar.
  if (node.Tag().starts_with('!') && node.Tag() != "!")
    return invalid("has a YAML tag; quote a value that begins with !");
  auto text = expand_variables(node.Scalar(), environment);
  if (!text) text = client_error(Errc::invalid_argument, "is invalid: " + text.error().message);
  return text;
}

Result<Value> read_value(const Setting& row, const YAML::Node& node, const Environment& environment) {
  Value value{.source = Source::file, .is_one_text = !node.IsSequence() || row.kind != Kind::words};
  const auto items = value.is_one_text ? std::vector{node} : std::vector<YAML::Node>(node.begin(), node.end());
  for (const auto& item : items) {
    auto word = read_scalar(item, environment);
    if (!word) return std::move(word).error();
    value.words.push_back(*std::move(word));
  }
  return value;
}

Result<Values> read_map(const std::string& path, const YAML::Node& root, const Environment& environment) {
  Values values;
  if (root.IsNull()) return values;  // An empty file says nothing.
  if (!root.IsMap()) return in_file(path, root.Mark(), "expected \"name: value\" lines");
  for (const auto& entry : root) {
    const auto mark = entry.first.Mark();
    const auto name = entry.first.Scalar();
    const Setting* row = find_yaml_key(name);
    if (row == nullptr) return in_file(path, mark, "there is no setting \"" + name + "\"");
    auto value = read_value(*row, entry.second, environment);
    if (!value) return in_file(path, mark, "\"" + name + "\" " + value.error().message);
    auto& slot = given(values, row->key);
    if (slot && slot->words != value->words) {
      return in_file(path, mark, "\"" + name + "\" is repeated with a different value; remove one of the lines");
    }
    slot = *std::move(value);
  }
  return values;
}

}  // namespace

const Setting* find_yaml_key(std::string_view name) {
  auto key = lower_case(trim(name));
  std::ranges::replace(key, '-', '_');
  const auto* row = std::ranges::find(kSettings, key, &Setting::yaml);
  return row == kSettings.end() ? nullptr : row;
}

// yaml-cpp reports by exceptions; they end here.
Result<Values> parse_yaml(const std::string& bytes, const std::string& path, const Environment& environment) {
  const auto text = decode_text(bytes);
  if (!text) return client_error(Errc::invalid_argument, path + ": " + text.error().message);
  try {
    if (auto one = check_one_document(*text, path); !one) return std::move(one).error();
    return read_map(path, YAML::Load(*text), environment);
  } catch (const YAML::Exception& failure) {
    return in_file(path, failure.mark, failure.msg);
  }
}

}  // namespace firn::config
