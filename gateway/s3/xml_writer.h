#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace firn::gateway {

inline constexpr std::string_view kS3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/";
/// The start of every document.
inline constexpr std::string_view kXmlDeclaration = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// Appends `text` with what XML gives a meaning escaped; control characters become character references, as in S3's
/// listings, and bytes that are no UTF-8 become U+FFFD.
void append_xml_escaped(std::string& out, std::string_view text);

/// Replaces everything that XML 1.0 cannot represent, even as a reference, with U+FFFD. For text that must parse
/// whatever the client sent, and need not be exact.
std::string legible_in_xml(std::string_view text);

/// Writes one S3 response. Tags must be string literals. Text is escaped.
class XmlWriter {
 public:
  /// Starts the document with its root element; S3's name space unless `xmlns` is empty.
  explicit XmlWriter(std::string_view root, std::string_view xmlns = kS3Namespace);
  void reserve(std::size_t bytes) { out_.reserve(bytes); }

  void open(std::string_view tag) { append("<", tag, ">"); }
  void close(std::string_view tag) { append("</", tag, ">"); }
  void element(std::string_view tag, std::string_view text);
  void number(std::string_view tag, std::uint64_t value);
  void boolean(std::string_view tag, bool value) { plain(tag, value ? "true" : "false"); }
  /// The element only when there is text.
  void optional(std::string_view tag, std::string_view text);
  /// An element that holds no text.
  void empty(std::string_view tag);
  /// An entity tag in the quotes S3 puts around it, escaped as S3 escapes them.
  void etag(std::string_view etag) { append("<ETag>&quot;", etag, "&quot;</ETag>"); }
  /// Text that is known to need no escaping: numbers, time stamps, fixed words.
  void plain(std::string_view tag, std::string_view text) { append("<", tag, ">", text, "</", tag, ">"); }
  /// Any text as it is.
  void raw(std::string_view text) { append(text); }

  /// Closes the root and gives the document away.
  std::string finish() &&;

 private:
  /// Inline, so that runs of a known length are copied without a call: an entry of a listing has some thirty.
  template <class... Runs>
  [[gnu::always_inline]] void append(const Runs&... runs) {
    const std::size_t bytes = (std::string_view(runs).size() + ...);
    if (bytes > out_.size() - used_bytes_) grow(bytes);
    char* to = out_.data() + used_bytes_;
    used_bytes_ += bytes;
    ((to += std::string_view(runs).copy(to, std::string_view::npos)), ...);
  }
  void grow(std::size_t bytes);

  std::string out_;  // The document, then room for more.
  std::size_t used_bytes_ = 0;
  std::string_view root_;
};

}  // namespace firn::gateway
