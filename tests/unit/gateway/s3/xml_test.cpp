#include <gtest/gtest.h>

#include <string>

#include "s3/error_reply.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

TEST(XmlWriter, EscapesTextAndNothingElse) {
  XmlWriter xml("Root", {});
  xml.element("A", "<&>\"' \xC3\xA9\r\n\t\x01");
  xml.number("B", 42);
  xml.boolean("C", true);
  xml.optional("D", "");
  xml.etag("abc");
  EXPECT_EQ(std::move(xml).finish(),
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Root><A>&lt;&amp;&gt;&quot;&#39; "
            "\xC3\xA9&#xD;\n\t&#x1;</A><B>42</B>"
            "<C>true</C><ETag>&quot;abc&quot;</ETag></Root>");
}

TEST(XmlWriter, KeepsEveryByteWhileTheDocumentGrows) {
  XmlWriter xml("R", {});
  std::string expected = std::string(kXmlDeclaration) + "<R>";
  for (std::size_t length = 0; length < 20'000; length += 1 + length / 8) {
    const std::string text(length, 'x');
    xml.element("A", text);
    expected.append("<A>").append(text).append("</A>");
  }
  EXPECT_EQ(std::move(xml).finish(), expected + "</R>");
}

TEST(XmlWriter, ReplacesWhatIsNoText) {
  std::string out;
  append_xml_escaped(out, "\xFF\xC3\xA9\xC3&\xED\xA0\x80\xF0\x9F\xA7\x8A\xE2\x82");
  EXPECT_EQ(out, "\uFFFD\u00E9\uFFFD&amp;\uFFFD\uFFFD\uFFFD\U0001F9CA\uFFFD\uFFFD");
  EXPECT_EQ(legible_in_xml("a\x01\t\r\n\xFF<\u00E9\uFFFF\uFFFE\uFFFD"), "a\uFFFD\t\r\n\uFFFD<\u00E9\uFFFD\uFFFD\uFFFD");
}

TEST(XmlWriter, NamesS3sNameSpace) {
  EXPECT_EQ(XmlWriter("R").finish(),
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<R xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"></R>");
}

TEST(ErrorReply, RepeatsLittleOfALongRequest) {
  std::string path = "/" + std::string(32 * 1024, '"');
  Request request;
  request.raw_path = path;
  EXPECT_LT(error_reply(error(Errc::access_denied), request).content.size(), 32U * 1024);
  const ErrorElement elements[] = {{"Method", path}};
  EXPECT_LT(error_reply(error(Errc::access_denied), request, elements).content.size(), 64U * 1024);
  path = "/" + std::string(63, 'b') + "/";  // The longest that can name an object.
  for (int i = 0; i < 1024; ++i) path += "%22";
  request.raw_path = path;
  EXPECT_NE(error_reply(error(Errc::access_denied), request).content.find("<Resource>" + path + "</Resource>"),
            std::string::npos);
}

TEST(XmlReader, FindsElementsByLocalName) {
  const auto document = XmlDocument::parse(
      "<?xml version='1.0'?><!-- c --><s3:Delete xmlns:s3=\"x\"><s3:Object><Key> "
      "a&amp;b&#x20;</Key></s3:Object><Quiet>true</Quiet></s3:Delete>");
  ASSERT_TRUE(document);
  EXPECT_EQ(document->root().name(), "Delete");
  ASSERT_EQ(document->root().children().size(), 2U);
  EXPECT_EQ(document->root().child("Object")->child_text("Key"), " a&b ");
  EXPECT_EQ(document->root().child_text("Quiet"), "true");
  EXPECT_EQ(document->root().child_text("Missing"), "");
}

TEST(XmlReader, KeepsAKeyOfSpacesAndOfCdata) {
  const auto document = XmlDocument::parse("<O><Key> </Key><Other><![CDATA[<a>]]></Other></O>");
  ASSERT_TRUE(document);
  EXPECT_EQ(document->root().child_text("Key"), " ");
  EXPECT_EQ(document->root().child_text("Other"), "<a>");
}

TEST(XmlReader, RefusesWhatIsNoOneElement) {
  for (const char* text :
       {"", " ", "text", "<a>", "<a></b>", "<a><b></a></b>", "</a>", "<a/><b/>", "<a attr></a>", "<", "<!--", "{}"}) {
    EXPECT_EQ(XmlDocument::parse(text).code(), Errc::malformed_xml) << text;
  }
  EXPECT_EQ(XmlDocument::parse(std::string_view("<a>\0</a>", 8)).code(), Errc::malformed_xml);
}

TEST(XmlReader, KnowsNoEntitiesButXmlsOwn) {
  EXPECT_EQ(XmlDocument::parse("<!DOCTYPE a [<!ENTITY e \"eeee\">]><a>&e;</a>").code(), Errc::malformed_xml);
  EXPECT_EQ(XmlDocument::parse("<!DOCTYPE a SYSTEM \"file:///etc/passwd\"><a/>").code(), Errc::malformed_xml);
  for (const char* text : {"&e;", "&", "a&b", "&;", "&amp", "&#;", "&#x;", "&#0;", "&#x0;", "&#xD800;", "&#x110000;",
                           "&#99999999999;", "&#-1;", "<b c='&e;'/>"}) {
    EXPECT_EQ(XmlDocument::parse("<a>" + std::string(text) + "</a>").code(), Errc::malformed_xml) << text;
  }
  EXPECT_EQ(
      XmlDocument::parse("<a>&lt;&gt;&amp;&quot;&apos;&#65;&#x1F9ca;<!-- & --><![CDATA[&e;]]></a>")->root().text(),
      "<>&\"'A\xF0\x9F\xA7\x8A&e;");
}

TEST(XmlReader, RefusesBytesThatAreNoText) {
  EXPECT_EQ(XmlDocument::parse("<a>\xFF\xFE</a>").code(), Errc::malformed_xml);
  EXPECT_EQ(XmlDocument::parse("<a>\xC0\x80</a>").code(), Errc::malformed_xml);
}

TEST(XmlReader, RefusesCharactersThatXmlDoesNotHave) {
  for (const char* text :
       {"\x01", "\x0B", "\x1F", "\xEF\xBF\xBE", "\xEF\xBF\xBF", "&#1;", "&#x1F;", "&#xFFFE;", "&#xFFFF;"}) {
    EXPECT_EQ(XmlDocument::parse("<a>" + std::string(text) + "</a>").code(), Errc::malformed_xml) << text;
  }
  EXPECT_EQ(XmlDocument::parse("<a>\t\x7F&#xA;&#13;&#x7F;\xEF\xBF\xBD&#xFFFD;&#x1FFFF;</a>")->root().text(),
            "\t\x7F\n\r\x7F\xEF\xBF\xBD\xEF\xBF\xBD\xF0\x9F\xBF\xBF");
}

TEST(XmlReader, TakesATextWholeThatComesInPieces) {
  const auto document = XmlDocument::parse("<O><Key>a<!-- c -->b<![CDATA[<c>]]>d<?e f?>g</Key></O>");
  ASSERT_TRUE(document);
  EXPECT_EQ(document->root().child_text("Key"), "ab<c>dg");
}

TEST(XmlReader, CopiesATextInAMillionPiecesOnce) {
  std::string text(std::size_t{8} << 20, 'a');
  constexpr std::size_t kPieces = 1'000'000;  // Copying all of it for each would take longer than any test may.
  std::string document = "<O><Key>" + text;
  for (std::size_t i = 0; i < kPieces; ++i) document += "<!---->x";
  const auto parsed = XmlDocument::parse(document + "</Key></O>");
  ASSERT_TRUE(parsed);
  EXPECT_EQ(parsed->root().child_text("Key"), text.append(kPieces, 'x'));
}

TEST(XmlReader, EndsACommentWhereTheParserDoes) {
  std::string hidden;
  for (std::size_t i = 0; i <= XmlDocument::kDepthMax; ++i) hidden += "<a>";
  for (std::size_t i = 0; i <= XmlDocument::kDepthMax; ++i) hidden += "</a>";
  EXPECT_EQ(XmlDocument::parse("<O><!--><![CDATA[-->" + hidden + "<!--]]>--></O>").code(), Errc::malformed_xml);
}

TEST(XmlReader, BoundsDepthAndNumberOfElements) {
  std::string deep, shut;
  for (std::size_t i = 0; i < XmlDocument::kDepthMax; ++i) {
    deep += "<a>";
    shut += "</a>";
  }
  EXPECT_TRUE(XmlDocument::parse(deep + shut));
  EXPECT_EQ(XmlDocument::parse("<a>" + deep + shut + "</a>").code(), Errc::malformed_xml);
  std::string many = "<a>";
  for (std::size_t i = 0; i <= XmlDocument::kElementsMax; ++i) many += "<b/>";
  EXPECT_EQ(XmlDocument::parse(many + "</a>").code(), Errc::malformed_xml);
}

}  // namespace
}  // namespace firn::gateway
