#pragma once

#include <string>
#include <string_view>

/// ETags of bodies whose MD5 was not computed. Clients see them with the suffix "-1": the SDKs compare an ETag with
/// their own MD5 unless it looks like that of a multipart upload.
namespace firn::objects {

/// 32 hexadecimal digits, as a part stores them: a mark and 80 random bits.
std::string new_opaque_etag();
/// Appends the suffix if the ETag has that mark.
std::string shown_etag(std::string stored);
/// The reverse, for the parts that a client names.
std::string_view stored_part_etag(std::string_view shown);

}  // namespace firn::objects
