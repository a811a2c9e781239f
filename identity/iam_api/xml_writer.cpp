#include "xml_writer.h"

#include <array>
#include <ctime>

#include "firn/base/percent_encoding.h"

namespace firn::iam_api {

XmlWriter::Element::Element(XmlWriter& writer, std::string_view name) : writer_(writer), name_(name) {
  writer_.out_.append("<").append(name_).append(">");
}

XmlWriter::Element::~Element() { writer_.out_.append("</").append(name_).append(">"); }

void XmlWriter::text(std::string_view name, std::string_view value) {
  const Element element = open(name);
  for (const char c : value) {
    switch (c) {
      case '<':
        out_ += "&lt;";
        break;
      case '>':
        out_ += "&gt;";
        break;
      case '&':
        out_ += "&amp;";
        break;
      case '\r':
        out_ += "&#13;";
        break;
      default:
        // XML cannot carry other control characters. A token's claims may have them.
        out_ += static_cast<unsigned char>(c) < ' ' && c != '\n' && c != '\t' ? '?' : c;
    }
  }
}

void XmlWriter::time(std::string_view name, UnixMs value) {
  const std::time_t seconds = value / 1000;
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 40> formatted{};
  text(name, {formatted.data(), std::strftime(formatted.data(), formatted.size(), "%Y-%m-%dT%H:%M:%SZ", &parts)});
}

void XmlWriter::policy(std::string_view name, std::string_view document) {
  const Element element = open(name);
  out_ += percent_encoded(document, "-.");
}

}  // namespace firn::iam_api
