#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/model.h"

namespace firn::gateway {

class XmlWriter;

/// x-amz-tagging: "name=value&name=value", percent-encoded as a query. Errc::invalid_argument when it isn't one,
/// invalid_tag when a tag breaks S3's rules.
Result<metadata::NameValues> parse_tagging_header(std::string_view header);

/// <Tagging><TagSet><Tag><Key/><Value/></Tag>…. Errc::malformed_xml, invalid_tag.
Result<metadata::NameValues> parse_tagging_document(std::string_view xml);

std::string write_tagging_document(const metadata::NameValues& tags);

/// The <Tag> elements in the child `list` of the root element `root`, not validated. Errc::malformed_xml.
Result<metadata::NameValues> read_tags(std::string_view xml, std::string_view root, std::string_view list);
/// S3's rules for keys and values, whatever is tagged. Limit the number of tags first. Errc::invalid_tag.
Result<> check_each_tag(const metadata::NameValues& tags);
/// Writes the element `list` with the tags, sorted by key.
void write_tag_list(XmlWriter& xml, std::string_view list, const metadata::NameValues& tags);

}  // namespace firn::gateway
