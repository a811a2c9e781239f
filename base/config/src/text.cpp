#include "text.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/locale/encoding_utf.hpp>
#include <cerrno>
#include <system_error>
#include <utility>

namespace firn::config {
namespace {

using namespace std::string_view_literals;

constexpr auto kByteOrderMark = "\xEF\xBB\xBF"sv;
constexpr std::array kBlanks{" "sv,  "\t"sv,       "\r"sv,           "\n"sv,        "\v"sv,
                             "\f"sv, "\xC2\xA0"sv, "\xE2\x80\x8B"sv, kByteOrderMark};
constexpr std::array<std::pair<std::string_view, std::string_view>, 4> kQuotes{
    {{"\"", "\""}, {"'", "'"}, {"\xE2\x80\x9C", "\xE2\x80\x9D"}, {"\xE2\x80\x98", "\xE2\x80\x99"}}};

Error invalid_text(std::string why) { return client_error(Errc::invalid_argument, std::move(why)); }

template <class Unit>
Result<std::string> from_wide(std::string_view bytes, bool big_endian) {
  if (bytes.size() % sizeof(Unit) != 0) return invalid_text("the file is truncated UTF-16 or UTF-32; save it as UTF-8");
  std::basic_string<Unit> units;
  for (; !bytes.empty(); bytes.remove_prefix(sizeof(Unit))) {
    char32_t unit = 0;
    for (std::size_t i = 0; i < sizeof(Unit); ++i) {
      unit = unit << 8 | static_cast<unsigned char>(bytes[big_endian ? i : sizeof(Unit) - 1 - i]);
    }
    units += static_cast<Unit>(unit);
  }
  try {
    return boost::locale::conv::utf_to_utf<char>(units, boost::locale::conv::stop);
  } catch (const boost::locale::conv::conversion_error&) {
    return invalid_text("the file is not valid UTF-16 or UTF-32; save it as UTF-8");
  }
}

/// Without a byte order mark, the first character is ASCII and its zero bytes reveal the encoding (YAML 1.2, 5.2).
Result<std::string> to_utf8(std::string_view bytes) {
  const auto zero = [&](std::size_t at) { return at < bytes.size() && bytes[at] == '\0'; };
  if (zero(0) && zero(1)) return from_wide<char32_t>(bytes, true);
  if (zero(2) && zero(3)) return from_wide<char32_t>(bytes, false);
  if (zero(0) || bytes.starts_with("\xFE\xFF")) return from_wide<char16_t>(bytes, true);
  if (zero(1) || bytes.starts_with("\xFF\xFE")) return from_wide<char16_t>(bytes, false);
  return std::string(bytes);
}

}  // namespace

Result<std::string> read_file(const std::string& path) {
  const auto failure = [&path](int code) {
    return client_error(code == ENOENT ? Errc::not_found : Errc::invalid_argument,
                        "cannot read " + path + ": " + std::generic_category().message(code));
  };
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return failure(errno);
  std::string bytes;
  std::array<char, 4096> block{};
  int code = 0;
  while (code == 0) {
    const auto count = read(file, block.data(), block.size());
    if (count == 0) break;
    if (count > 0) bytes.append(block.data(), static_cast<std::size_t>(count));
    if (count < 0 && errno != EINTR) code = errno;
    if (bytes.size() > kFileBytesMax) code = EFBIG;
  }
  close(file);
  if (code != 0) return failure(code);
  return bytes;
}

Result<std::string> decode_text(std::string_view bytes) {
  const auto utf8 = to_utf8(bytes);
  if (!utf8) return utf8.error();
  std::string_view rest = *utf8;
  if (rest.find('\0') != std::string_view::npos)
    return invalid_text("the file contains a NUL byte; save it as UTF-8 text");
  if (rest.ends_with('\x1A')) rest.remove_suffix(1);  // The end-of-file mark of DOS tools.
  std::string text;
  while (!rest.empty()) {
    // Concatenated files have a mark at the start of each part.
    if (rest.starts_with(kByteOrderMark) && (text.empty() || text.back() == '\n')) {
      rest.remove_prefix(kByteOrderMark.size());
      continue;
    }
    if (!rest.starts_with("\r\n")) text += rest.front() == '\r' ? '\n' : rest.front();
    rest.remove_prefix(1);
  }
  return text;
}

std::string_view trim(std::string_view text) {
  for (std::size_t before = 0; std::exchange(before, text.size()) != text.size();) {
    for (const auto blank : kBlanks) {
      if (text.starts_with(blank)) text.remove_prefix(blank.size());
      if (text.ends_with(blank)) text.remove_suffix(blank.size());
    }
  }
  return text;
}

std::string_view unquote(std::string_view text) {
  text = trim(text);
  for (const auto& [opening, closing] : kQuotes) {
    if (!text.starts_with(opening)) continue;
    const auto end = text.find(closing, opening.size());
    if (end == std::string_view::npos || end + closing.size() != text.size()) continue;
    return trim(text.substr(opening.size(), end - opening.size()));
  }
  return text;
}

bool has_outer_quote(std::string_view text) {
  return std::ranges::any_of(
      kQuotes, [&](const auto& pair) { return text.starts_with(pair.first) || text.ends_with(pair.second); });
}

std::string to_upper(std::string_view text) {
  std::string upper(text);
  for (char& c : upper) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return upper;
}

std::vector<std::string> split_at(std::string_view text, std::string_view separators) {
  std::vector<std::string> words;
  std::size_t begin = 0;
  while (begin < text.size()) {
    const auto end = std::min(text.find_first_of(separators, begin), text.size());
    if (end > begin) words.emplace_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return words;
}

Result<std::vector<std::string>> split_quoted(std::string_view text, std::string_view separators) {
  std::vector<std::string> words(1);
  for (std::size_t at = 0; at < text.size(); ++at) {
    auto& word = words.back();
    const char c = text[at];
    if ((c == '"' || c == '\'') && (word.empty() || word.back() == '=')) {
      const auto end = text.find(c, at + 1);
      if (end == std::string_view::npos) return invalid_text("a quote is not closed");
      word += text.substr(at + 1, end - at - 1);
      at = end;
    } else if (separators.find(c) == std::string_view::npos) {
      word += c;
    } else if (!word.empty()) {
      words.emplace_back();
    }
  }
  if (words.back().empty()) words.pop_back();
  return words;
}

bool is_variable_name(std::string_view text) {
  const auto digit = [](char c) { return c >= '0' && c <= '9'; };
  return !text.empty() && !digit(text.front()) && std::ranges::all_of(text, [&](char c) {
    return digit(c) || c == '_' || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
  });
}

Result<std::string> expand_variables(std::string_view text, const Environment& environment) {
  std::string expanded;
  for (auto start = text.find("${"); start != std::string_view::npos; start = text.find("${")) {
    expanded += text.substr(0, start);
    const bool escaped = start > 0 && text[start - 1] == '$';
    text.remove_prefix(start + 2);
    if (escaped) {
      expanded += '{';
      continue;
    }
    const auto inside = text.substr(0, text.find('}'));
    const auto separator = inside.find(":-");
    const std::string name(inside.substr(0, separator));
    if (inside.size() == text.size() || !is_variable_name(name) || inside.find("${") != std::string_view::npos) {
      return invalid_text("\"${\" must begin ${NAME} or ${NAME:-default}; write $${ for a literal ${");
    }
    const char* value = environment(name.c_str());
    if (value != nullptr && !trim(value).empty()) {
      expanded += trim(value);
    } else if (separator != std::string_view::npos) {
      expanded += inside.substr(separator + 2);
    } else {
      return invalid_text("it refers to the variable " + name +
                          ", which is not set; set it, or write $${ for a literal ${");
    }
    if (expanded.size() > kFileBytesMax) return invalid_text("it is too long once its variables are expanded");
    text.remove_prefix(inside.size() + 1);
  }
  return expanded + std::string(text);
}

}  // namespace firn::config
