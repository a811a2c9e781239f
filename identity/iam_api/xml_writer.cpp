#include "xml_writer.h"

#include "firn/base/percent_encoding.h"
#include "firn/base/time_formats.h"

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

void XmlWriter::time(std::string_view name, UnixMs value) { text(name, iso8601_seconds(value)); }

void XmlWriter::policy(std::string_view name, std::string_view document) {
  const Element element = open(name);
  out_ += percent_encoded(document, "-.");
}

}  // namespace firn::iam_api
