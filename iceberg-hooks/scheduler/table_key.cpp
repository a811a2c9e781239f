#include "table_key.h"

#include <charconv>
#include <utility>

#include <algorithm>
#include "firn/metadata/table_queue.h"

namespace firn::iceberg {
namespace {

constexpr char kRemoteMark = 'r';
constexpr std::size_t kBucketDigits = 16;

void append_escaped(std::string& out, std::string_view part) {
  for (const char c : part) {
    if (c == '.' || c == '\\') out += '\\';
    out += c;
  }
}

metadata::TableName split_name(std::string_view text) {
  metadata::TableName table;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '.') {
      table.levels.push_back(std::exchange(table.name, {}));
      continue;
    }
    if (text[i] == '\\' && i + 1 < text.size()) ++i;
    table.name += text[i];
  }
  return table;
}

}  // namespace

std::string TableKey::text() const {
  return is_remote() ? qualified_name(kRemoteMark + catalog_id, name) : metadata::table_key(bucket, id);
}

std::optional<TableKey> TableKey::parse(std::string_view text) {
  if (text.starts_with(kRemoteMark)) {
    auto parsed = parse_qualified_name(text.substr(1));
    if (!parsed) return std::nullopt;
    return TableKey{.catalog_id = std::move(parsed->scope), .name = std::move(parsed->name)};
  }
  TableKey key;
  if (text.size() <= 1 + kBucketDigits || !firn::parse(text.substr(1 + kBucketDigits), key.id)) return std::nullopt;
  const std::string_view digits = text.substr(1, kBucketDigits);
  std::from_chars(digits.data(), digits.data() + digits.size(), key.bucket.value, 16);
  return key.text() == text ? std::optional(key) : std::nullopt;
}

std::string catalog_key(std::string_view catalog_id) { return kRemoteMark + std::string(catalog_id) + '/'; }

Result<QualifiedName> parse_qualified_name(std::string_view text) {
  const std::size_t slash = text.find('/');
  QualifiedName parsed{.scope = std::string(text.substr(0, slash))};
  if (slash != std::string_view::npos) parsed.name = split_name(text.substr(slash + 1));
  if (parsed.scope.empty() || parsed.name.levels.empty() || parsed.name.name.empty()) {
    return client_error(Errc::invalid_argument, "A table is named WAREHOUSE/NAMESPACE.TABLE.");
  }
  return parsed;
}

Result<QualifiedName> parse_target(std::string_view text) {
  const std::size_t slash = text.find('/');
  QualifiedName parsed{.scope = std::string(text.substr(0, slash))};
  if (slash == std::string_view::npos) return parsed;
  metadata::TableName& name = parsed.name = split_name(text.substr(slash + 1));
  if (name.levels.empty()) name.levels.push_back(std::exchange(name.name, {}));
  if (std::ranges::none_of(name.levels, &std::string::empty)) return parsed;
  return client_error(Errc::invalid_argument, "Name a WAREHOUSE, WAREHOUSE/NAMESPACE or WAREHOUSE/NAMESPACE.TABLE.");
}

std::string qualified_name(std::string_view scope, const metadata::TableName& name) {
  std::string out = std::string(scope) + '/';
  for (const std::string& level : name.levels) {
    append_escaped(out, level);
    out += '.';
  }
  append_escaped(out, name.name);
  return out;
}

bool is_within(const metadata::TableName& name, const metadata::TableName& target) {
  if (!target.name.empty()) return name == target;
  return std::ranges::mismatch(target.levels, name.levels).in1 == target.levels.end();
}

}  // namespace firn::iceberg
