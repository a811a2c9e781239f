#include "firn/iceberg/puffin.h"

#include <zlib.h>

#include <boost/endian/conversion.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <iterator>
#include <optional>
#include <utility>
#include "firn/base/json_reader.h"

namespace firn::iceberg {
namespace {

namespace json = boost::json;
using boost::endian::order;

constexpr std::string_view kFileMagic = "PFA1";
constexpr std::string_view kVectorMagic = "\xD1\xD3\x39\x64";
/// The payload's size, the flags and the magic number.
constexpr std::size_t kTrailerBytes = 12;

template <order kOrder>
void append_u32(std::string& out, std::size_t value) {
  unsigned char bytes[4];
  boost::endian::endian_store<std::uint32_t, 4, kOrder>(bytes, static_cast<std::uint32_t>(value));
  out.append(std::begin(bytes), std::end(bytes));
}

template <order kOrder>
std::uint32_t u32_at(std::string_view bytes, std::size_t at) {
  return boost::endian::endian_load<std::uint32_t, 4, kOrder>(reinterpret_cast<const unsigned char*>(&bytes[at]));
}

std::uint32_t crc_of(std::string_view bytes) {
  return static_cast<std::uint32_t>(crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

Error corrupt(const char* problem) { return client_error(Errc::corrupt, problem); }

bool take(const json::value* from, std::int64_t& into) {
  if (from == nullptr || !from->is_int64()) return false;
  into = from->get_int64();
  return true;
}

bool take(const json::value* from, std::string& into) {
  if (from == nullptr || !from->is_string()) return false;
  into = std::string_view(from->get_string());
  return true;
}

std::optional<PuffinBlob> parse_blob(const json::object& entry) {
  PuffinBlob blob;
  const json::value* fields = entry.if_contains("fields");
  if (!take(entry.if_contains("type"), blob.type) || !take(entry.if_contains("offset"), blob.offset) ||
      !take(entry.if_contains("length"), blob.length) || !take(entry.if_contains("snapshot-id"), blob.snapshot_id) ||
      !take(entry.if_contains("sequence-number"), blob.sequence_number) || fields == nullptr || !fields->is_array()) {
    return std::nullopt;
  }
  for (const json::value& field : fields->get_array()) {
    std::int64_t id = 0;
    if (!take(&field, id) || !std::in_range<std::int32_t>(id)) return std::nullopt;
    blob.fields.push_back(static_cast<std::int32_t>(id));
  }
  const json::value* codec = entry.if_contains("compression-codec");
  if (codec != nullptr && !codec->is_null() && !take(codec, blob.compression_codec)) return std::nullopt;
  const json::value* properties = entry.if_contains("properties");
  if (properties == nullptr || properties->is_null()) return blob;
  if (!properties->is_object()) return std::nullopt;
  for (const auto& property : properties->get_object()) {
    if (!take(&property.value(), blob.properties[std::string(property.key())])) return std::nullopt;
  }
  return blob;
}

}  // namespace

std::string write_puffin(PuffinBlob& blob, std::string_view content, std::string_view created_by) {
  blob.offset = std::ssize(kFileMagic);
  blob.length = std::ssize(content);
  json::object entry{{"type", blob.type},
                     {"fields", json::array(blob.fields.begin(), blob.fields.end())},
                     {"snapshot-id", blob.snapshot_id},
                     {"sequence-number", blob.sequence_number},
                     {"offset", blob.offset},
                     {"length", blob.length}};
  if (!blob.compression_codec.empty()) entry["compression-codec"] = blob.compression_codec;
  json::object& properties = entry["properties"].emplace_object();
  for (const auto& [name, value] : blob.properties) properties[name] = value;
  json::object footer;
  footer["blobs"].emplace_array().emplace_back(std::move(entry));
  footer["properties"].emplace_object()["created-by"] = created_by;
  const std::string payload = json::serialize(footer);

  std::string file(kFileMagic);
  file.append(content).append(kFileMagic).append(payload);
  append_u32<order::little>(file, payload.size());
  append_u32<order::little>(file, 0);
  file += kFileMagic;
  return file;
}

Result<std::vector<PuffinBlob>> read_puffin_footer(std::string_view file) {
  const std::size_t framing = 2 * kFileMagic.size() + kTrailerBytes;
  if (file.size() < framing || !file.starts_with(kFileMagic) || !file.ends_with(kFileMagic)) {
    return corrupt("not a Puffin file");
  }
  const std::size_t trailer = file.size() - kTrailerBytes;
  const std::size_t payload_bytes = u32_at<order::little>(file, trailer);
  if (payload_bytes > kPuffinFooterBytesMax || payload_bytes > file.size() - framing) {
    return corrupt("the Puffin footer is too large");
  }
  const std::size_t footer = trailer - payload_bytes - kFileMagic.size();
  if (!file.substr(footer).starts_with(kFileMagic)) return corrupt("the Puffin footer has no magic number");
  if (u32_at<order::little>(file, trailer + 4) != 0) {
    return client_error(Errc::not_implemented, "the Puffin footer is compressed or has unknown flags");
  }
  const json::value root = parse_json(file.substr(trailer - payload_bytes, payload_bytes));
  const json::array* entries = find_array(root, "blobs");
  if (entries == nullptr) return corrupt("the Puffin footer has no list of blobs");

  std::vector<PuffinBlob> blobs;
  const auto end = static_cast<std::int64_t>(footer);
  for (const json::value& entry : *entries) {
    auto blob = entry.is_object() ? parse_blob(entry.get_object()) : std::nullopt;
    if (!blob) return corrupt("the Puffin footer has a malformed blob entry");
    if (blob->offset < std::ssize(kFileMagic) || blob->length < 0 || blob->length > end - blob->offset) {
      return corrupt("a blob lies outside the Puffin file");
    }
    blobs.push_back(*std::move(blob));
  }
  return blobs;
}

std::string frame_deletion_vector(std::string_view bitmap) {
  std::string blob;
  append_u32<order::big>(blob, kVectorMagic.size() + bitmap.size());
  blob.append(kVectorMagic).append(bitmap);
  append_u32<order::big>(blob, crc_of(std::string_view(blob).substr(4)));
  return blob;
}

Result<std::string_view> unframe_deletion_vector(std::string_view blob) {
  if (std::ssize(blob) > kDeletionVectorBytesMax) return corrupt("the deletion vector is larger than 64 MiB");
  if (blob.size() < 12 || u32_at<order::big>(blob, 0) != blob.size() - 8) {
    return corrupt("the deletion vector has the wrong length");
  }
  const std::string_view covered = blob.substr(4, blob.size() - 8);
  if (!covered.starts_with(kVectorMagic)) return corrupt("the deletion vector has the wrong magic number");
  if (u32_at<order::big>(blob, blob.size() - 4) != crc_of(covered)) {
    return corrupt("the deletion vector has the wrong checksum");
  }
  return covered.substr(kVectorMagic.size());
}

}  // namespace firn::iceberg
