#include "pem.h"

#include <algorithm>
#include <utility>

#include "firn/base/digest.h"

namespace firn {
namespace {

constexpr std::string_view kBegin = "-----BEGIN ";
constexpr std::string_view kEnd = "-----END ";
constexpr std::string_view kDashes = "-----";
/// The longest in use, ENCRYPTED PRIVATE KEY, has 21 bytes. Labels appear in error messages.
constexpr std::size_t kLabelBytesMax = 64;

/// Drops byte order marks and the zero bytes of UTF-16, which leaves the ASCII of a PEM file. Drops comment lines.
std::string plain_text(std::string_view file) {
  std::string text;
  bool line_is_blank = true;
  bool in_comment = false;
  for (const char c : file) {
    if (c == '\0' || static_cast<unsigned char>(c) >= 0x80) continue;
    if (c == '\n' || c == '\r') {
      line_is_blank = true;
      in_comment = false;
    } else if (c != ' ' && c != '\t') {
      in_comment = in_comment || (line_is_blank && c == '#');
      line_is_blank = false;
    }
    if (!in_comment) text.push_back(c);
  }
  return text;
}

bool is_label(std::string_view text) {
  return text.size() <= kLabelBytesMax && std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

Result<PemBlock> decode_block(std::string_view label, std::string_view body) {
  PemBlock block{.label = std::string(label), .der = {}};
  // PKCS #8 says so in the label, OpenSSL's older format in a Proc-Type line.
  block.encrypted = label.starts_with("ENCRYPTED") || body.find("4,ENCRYPTED") != std::string_view::npos;
  if (block.encrypted) return block;
  std::string base64(body);
  std::erase_if(base64, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
  if (!from_base64(base64, block.der)) return error(Errc::corrupt, "its " + block.label + " block is not valid base64");
  return block;
}

}  // namespace

Result<std::vector<PemBlock>> parse_pem(std::string_view file) {
  const std::string text = plain_text(file);
  std::vector<PemBlock> blocks;
  std::string_view rest = text;
  for (std::size_t begin = rest.find(kBegin); begin != std::string_view::npos; begin = rest.find(kBegin)) {
    rest.remove_prefix(begin + kBegin.size());
    const std::string_view label = rest.substr(0, rest.find(kDashes));
    if (label.size() == rest.size() || !is_label(label)) return error(Errc::corrupt, "a BEGIN line is incomplete");
    rest.remove_prefix(label.size() + kDashes.size());
    const std::string end_line = std::string(kEnd).append(label).append(kDashes);
    const std::size_t end = rest.find(end_line);
    if (end == std::string_view::npos) {
      return error(Errc::corrupt, "its " + std::string(label) + " block has no END line");
    }
    auto block = decode_block(label, rest.substr(0, end));
    if (!block) return std::move(block).error();
    blocks.push_back(*std::move(block));
    rest.remove_prefix(end + end_line.size());
  }
  return blocks;
}

std::string format_pem(std::string_view label, std::string_view der) {
  constexpr std::size_t kLineBytes = 64;
  const std::string base64 = to_base64(der);
  std::string text = std::string(kBegin).append(label).append(kDashes).append("\n");
  for (std::size_t at = 0; at < base64.size(); at += kLineBytes) text.append(base64, at, kLineBytes).append("\n");
  return text.append(kEnd).append(label).append(kDashes).append("\n");
}

}  // namespace firn
