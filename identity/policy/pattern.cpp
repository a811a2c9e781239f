#include "pattern.h"

#include "firn/base/ascii.h"

namespace firn::policy {
namespace {

constexpr std::size_t kArnColons = 5;
/// Longer than any key or header. Bounds the memory of a pattern that repeats a variable.
constexpr std::size_t kExpandedMax = 32 << 10;

char16_t symbol_of(char byte) { return static_cast<unsigned char>(byte); }
bool is_wildcard(char16_t symbol) { return symbol >= kAnyText; }

void append_literal(std::u16string& symbols, std::string_view text) {
  for (const char byte : text) symbols.push_back(symbol_of(byte));
}

std::size_t next_character(std::string_view text, std::size_t at) {
  ++at;
  while (at < text.size() && (symbol_of(text[at]) & 0xC0) == 0x80) ++at;
  return at;
}

// After a mismatch only the latest '*' takes more text: an earlier one could not reach a position that it cannot.
bool glob(Symbols pattern, std::string_view text, bool text_continues) {
  std::size_t p = 0, t = 0, retry_p = 0, retry_t = 0;
  while (t < text.size()) {
    const bool more = p < pattern.size();
    if (more && pattern[p] == symbol_of(text[t])) {
      ++p, ++t;
    } else if (more && pattern[p] == kAnyCharacter) {
      ++p, t = next_character(text, t);
    } else if (more && pattern[p] == kAnyText) {
      if (++p == pattern.size() || text_continues) return true;
      retry_p = p, retry_t = t;
    } else if (retry_p != 0) {
      p = retry_p, t = retry_t = next_character(text, retry_t);
    } else {
      return false;
    }
  }
  return text_continues || pattern.find_first_not_of(kAnyText, p) == Symbols::npos;
}

}  // namespace

bool matches(Symbols pattern, std::string_view text, Extent extent) {
  if (extent == Extent::all_below && !pattern.ends_with(kAnyText)) return false;
  return glob(pattern, text, extent == Extent::some_below);
}

bool matches_arn(Symbols pattern, std::string_view arn, Extent extent) {
  std::size_t same = 0, colons = 0;
  for (; same < pattern.size() && same < arn.size() && pattern[same] == symbol_of(arn[same]); ++same) {
    colons += arn[same] == ':' ? 1 : 0;
  }
  pattern.remove_prefix(same);
  arn.remove_prefix(same);
  for (; colons < kArnColons; ++colons) {
    const std::size_t pattern_end = pattern.find(u':');
    if (pattern_end == Symbols::npos) break;
    const std::size_t field_end = arn.find(':');
    if (field_end == std::string_view::npos) return false;
    if (!matches(pattern.substr(0, pattern_end), arn.substr(0, field_end))) return false;
    pattern.remove_prefix(pattern_end + 1);
    arn.remove_prefix(field_end + 1);
  }
  return matches(pattern, arn, extent);
}

bool equals_ignoring_case(Symbols literal, std::string_view text) {
  return std::ranges::equal(literal, text,
                            [](char16_t a, char b) { return lower_case(static_cast<char>(a)) == lower_case(b); });
}

std::string normal_key(std::string_view key) {
  const std::size_t slash = std::min(key.find('/'), key.size());
  return lower_case(key.substr(0, slash)).append(key.substr(slash));
}

std::optional<Pattern> Pattern::parse(std::string_view text, Syntax syntax) {
  Pattern pattern;
  pattern.symbols_.reserve(text.size());
  while (!text.empty()) {
    if (syntax.variables && text.starts_with("${")) {
      text.remove_prefix(2);
      if (!pattern.add_variable(text)) return std::nullopt;
      continue;
    }
    char16_t symbol = symbol_of(text.front());
    if (syntax.wildcards && symbol == u'*') symbol = kAnyText;
    if (syntax.wildcards && symbol == u'?') symbol = kAnyCharacter;
    pattern.symbols_.push_back(symbol);
    text.remove_prefix(1);
  }
  return pattern;
}

// Consumes "KEY}", "KEY, 'DEFAULT'}" or an escape such as "*}".
bool Pattern::add_variable(std::string_view& rest) {
  const std::size_t end = rest.find_first_of(",}");
  if (end == std::string_view::npos) return false;
  const std::string_view key = trimmed(rest.substr(0, end), " ");
  const bool has_fallback = rest[end] == ',';
  rest.remove_prefix(end + 1);
  if (!has_fallback && (key == "*" || key == "?" || key == "$")) {
    append_literal(symbols_, key);
    return true;
  }
  if (key.empty() || key.find_first_of("${*?") != std::string_view::npos) return false;
  Variable variable{.position = symbols_.size(), .key = normal_key(key)};
  if (has_fallback) {
    const std::size_t open = rest.find_first_not_of(' ');
    if (open == std::string_view::npos || rest[open] != '\'') return false;
    const std::size_t close = rest.find('\'', open + 1);
    if (close == std::string_view::npos) return false;
    const std::size_t brace = rest.find_first_not_of(' ', close + 1);
    if (brace == std::string_view::npos || rest[brace] != '}') return false;
    variable.fallback = rest.substr(open + 1, close - open - 1);
    rest.remove_prefix(brace + 1);
  }
  variables_.push_back(std::move(variable));
  return true;
}

std::optional<Symbols> Pattern::substitute(const Context& context) const {
  thread_local std::u16string expanded;
  thread_local std::vector<std::string> values;
  expanded.clear();
  std::size_t copied = 0;
  for (const Variable& variable : variables_) {
    values.clear();
    context.find(variable.key, values);
    if (values.size() > 1 || (values.empty() && !variable.fallback)) return std::nullopt;
    expanded.append(symbols_, copied, variable.position - copied);
    copied = variable.position;
    append_literal(expanded, values.empty() ? *variable.fallback : values.front());
    if (expanded.size() > kExpandedMax) return std::nullopt;
  }
  return expanded.append(symbols_, copied);
}

std::string Pattern::literal_prefix() const {
  std::string prefix;
  for (const char16_t symbol : symbols().substr(0, variables_.empty() ? Symbols::npos : variables_.front().position)) {
    if (is_wildcard(symbol)) break;
    prefix.push_back(static_cast<char>(symbol));
  }
  return prefix;
}

bool Pattern::is_literal() const { return variables_.empty() && std::ranges::none_of(symbols_, is_wildcard); }

}  // namespace firn::policy
