#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "s3/request.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

/// 200 with a document.
inline Reply xml_reply(std::string document) {
  Reply reply;
  reply.add("Content-Type", "application/xml");
  reply.content = std::move(document);
  return reply;
}
inline Reply xml_reply(XmlWriter xml) { return xml_reply(std::move(xml).finish()); }

/// 200 with a listing of a bucket in `region`.
inline Reply listing_reply(XmlWriter xml, std::string region) {
  Reply reply = xml_reply(std::move(xml));
  reply.add("x-amz-bucket-region", std::move(region));
  return reply;
}

}  // namespace firn::gateway
