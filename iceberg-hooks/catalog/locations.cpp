#include "locations.h"

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <cctype>

#include "firn/base/digest.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/s3_path.h"

namespace firn::iceberg {
namespace {

/// Leaves 200 of a key's 1,024 bytes for the names of the table's files.
constexpr std::size_t kPrefixBytesMax = 824;
/// The longest namespace, the table's name and its UUID then fit into a prefix.
constexpr std::size_t kSegmentBytesMax = 44;

/// A name as a path segment that no client needs to escape. The UUID keeps locations unique.
std::string segment(std::string_view name) {
  std::string plain(name.substr(0, kSegmentBytesMax));
  std::ranges::replace_if(plain, [](unsigned char byte) { return std::isalnum(byte) == 0 && byte != '-'; }, '_');
  return plain;
}

/// No two namespaces share a folder: a name that `segment` changes gets a digest, after a byte that it never returns.
std::string namespace_segment(std::string_view name) {
  constexpr std::size_t kDigits = 16;
  const std::string plain = segment(name);
  if (plain == name) return plain;
  return plain.substr(0, kSegmentBytesMax - kDigits - 1) + '.' + to_hex(sha256(as_bytes(name))).substr(0, kDigits);
}

std::string as_directory(std::string_view path) {
  while (path.ends_with('/')) path.remove_suffix(1);
  return path.empty() ? std::string() : std::string(path) + '/';
}

}  // namespace

std::string new_uuid() {
  Uuid uuid = random_uuid();
  uuid.bytes[6] = (uuid.bytes[6] & 0x0f) | 0x40;
  uuid.bytes[8] = (uuid.bytes[8] & 0x3f) | 0x80;
  std::string text = to_string(uuid);
  for (const std::size_t position : {20, 16, 12, 8}) text.insert(position, "-");
  return text;
}

Result<std::string> key_prefix(std::string_view warehouse, std::string_view location) {
  const auto key = key_in(warehouse, location);
  if (!key) return invalid("The location {} is outside the warehouse s3://{}/", location, warehouse);
  std::string prefix = as_directory(*key);
  if (prefix.size() > kPrefixBytesMax) return invalid("The location's path exceeds {} bytes", kPrefixBytesMax);
  const std::string path = '/' + prefix;
  for (const std::string_view part : {"//", "/./", "/../"}) {
    if (path.find(part) != std::string::npos) return invalid("The location {} contains {}", location, part);
  }
  if (std::ranges::any_of(path, [](unsigned char byte) { return byte < ' '; })) {
    return invalid("A location cannot contain control characters");
  }
  return prefix;
}

std::string default_namespace_location(std::string_view warehouse, const metadata::NamespaceName& levels) {
  std::string location = fmt::format("s3://{}", warehouse);
  for (const std::string& level : levels) location += '/' + namespace_segment(level);
  return location;
}

std::string default_location_stem(std::string_view warehouse, const metadata::TableName& name,
                                  const Properties& inherited) {
  const auto base = inherited.find("location");
  const bool chosen = base != inherited.end() && key_in(warehouse, base->second);
  const std::string parent = chosen ? base->second : default_namespace_location(warehouse, name.levels);
  return as_directory(parent) + segment(name.name) + '-';
}

Result<MetadataFile> next_metadata_file(std::string_view warehouse, const Document& document,
                                        std::string_view previous) {
  const auto custom = document.property("write.metadata.path");
  const std::string directory = custom ? as_directory(*custom) : fmt::format("{}/metadata/", document.location());
  TRY_LET(const std::string prefix, key_prefix(warehouse, directory));
  const std::uint32_t version = previous.empty() ? 0 : metadata_file_number(previous) + 1;
  const bool is_compressed = boost::iequals(document.property("write.metadata.compression-codec").value_or(""), "gzip");
  const std::string name = fmt::format("{:05}-{}{}.metadata.json", version, new_uuid(), is_compressed ? ".gz" : "");
  return MetadataFile{directory + name, prefix + name, is_compressed};
}

}  // namespace firn::iceberg
