#include "s3/xml_writer.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "firn/objects/names.h"

namespace firn::gateway {

namespace {

constexpr std::string_view kReplacement = "\xEF\xBF\xBD";  // U+FFFD

/// Whether each byte may appear unescaped in XML text. Non-ASCII bytes may only as part of a character.
constexpr auto kPlainCharacters = [] {
  std::array<bool, 256> plain{};
  for (unsigned c = 0; c < 0x80; ++c) plain[c] = c >= 0x20 || c == '\t' || c == '\n';
  for (const unsigned char c : {'&', '<', '>', '"', '\''}) plain[c] = false;
  plain[0x7F] = false;
  return plain;
}();

/// Whether XML 1.0 has this character; an empty one is none.
bool is_in_xml(std::string_view character) {
  if (character.empty() || character == "\xEF\xBF\xBE" || character == "\xEF\xBF\xBF") return false;
  const auto first = static_cast<unsigned char>(character.front());
  return first >= 0x20 || first == '\t' || first == '\n' || first == '\r';
}

void append_escape(std::string& out, unsigned char c) {
  switch (c) {
    case '&':
      out += "&amp;";
      return;
    case '<':
      out += "&lt;";
      return;
    case '>':
      out += "&gt;";
      return;
    case '"':
      out += "&quot;";
      return;
    case '\'':
      out += "&#39;";
      return;
    default:
      break;
  }
  constexpr char kDigits[] = "0123456789ABCDEF";
  out += "&#x";
  if (c >= 0x10) out += kDigits[c >> 4];
  out += kDigits[c & 0xF];
  out += ';';
}

}  // namespace

void append_xml_escaped(std::string& out, std::string_view text) {
  std::size_t from = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto c = static_cast<unsigned char>(text[i]);
    if (kPlainCharacters[c]) continue;
    const std::size_t character = objects::utf8_character_bytes(text.substr(i));
    if (character > 1) {
      i += character - 1;
      continue;
    }
    out.append(text, from, i - from);
    if (character == 0) {
      out += kReplacement;
    } else {
      append_escape(out, c);
    }
    from = i + 1;
  }
  out.append(text, from);
}

std::string legible_in_xml(std::string_view text) {
  std::string legible;
  legible.reserve(text.size());
  while (!text.empty()) {
    const std::size_t bytes = objects::utf8_character_bytes(text);
    legible += is_in_xml(text.substr(0, bytes)) ? text.substr(0, bytes) : kReplacement;
    text.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  return legible;
}

XmlWriter::XmlWriter(std::string_view root, std::string_view xmlns) : root_(root) {
  append(kXmlDeclaration, "<", root);
  if (!xmlns.empty()) append(" xmlns=\"", xmlns, "\"");
  append(">");
}

void XmlWriter::grow(std::size_t bytes) {
  // Small steps, because resize writes zeros: they are still in the first-level cache when they are overwritten.
  constexpr std::size_t kStepBytesMin = 512, kStepBytesMax = 8192;
  out_.resize(used_bytes_ + std::max(bytes, std::clamp(used_bytes_, kStepBytesMin, kStepBytesMax)));
}

void XmlWriter::element(std::string_view tag, std::string_view text) {
  const auto is_plain = [](char c) { return kPlainCharacters[static_cast<unsigned char>(c)]; };
  if (std::all_of(text.begin(), text.end(), is_plain)) return plain(tag, text);
  std::string escaped;
  append_xml_escaped(escaped, text);
  plain(tag, escaped);
}

void XmlWriter::number(std::string_view tag, std::uint64_t value) {
  std::array<char, 20> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  plain(tag, {digits.data(), static_cast<std::size_t>(end - digits.data())});
}

void XmlWriter::optional(std::string_view tag, std::string_view text) {
  if (!text.empty()) element(tag, text);
}

void XmlWriter::empty(std::string_view tag) { append("<", tag, "/>"); }

std::string XmlWriter::finish() && {
  close(root_);
  out_.resize(used_bytes_);
  return std::move(out_);
}

}  // namespace firn::gateway
