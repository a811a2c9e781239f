#include "s3/bucket_tags.h"

#include <vector>

#include "firn/metadata/entry_value.h"
#include "s3/tagging.h"

namespace firn::gateway {

namespace {

constexpr std::size_t kBucketTagsMax = 50;  // S3's limit.

// Stored by member position (wire.h): append only.
struct StoredTag {
  std::string key;
  std::string value;
};
struct StoredTags {
  std::vector<StoredTag> tags;
};

}  // namespace

Result<std::string> encode_bucket_tags(const metadata::NameValues& tags) {
  if (tags.size() > kBucketTagsMax)
    return client_error(Errc::bad_request, "Bucket tag count cannot be greater than 50");
  if (auto valid = check_each_tag(tags); !valid) return std::move(valid).error();
  if (tags.empty()) return std::string();
  StoredTags stored;
  for (const auto& [key, value] : tags) stored.tags.push_back({key, value});
  return metadata::encode_value(stored);
}

Result<metadata::NameValues> decode_bucket_tags(std::string_view value) {
  auto stored = metadata::decode_value<StoredTags>(value);
  if (!stored) return std::move(stored).error();
  metadata::NameValues tags;
  for (StoredTag& tag : stored->tags) tags.emplace_back(std::move(tag.key), std::move(tag.value));
  return tags;
}

Result<std::string> parse_bucket_tags(std::string_view document) {
  const auto tags = read_tags(document, "Tagging", "TagSet");
  return tags ? encode_bucket_tags(*tags) : tags.error();
}

Result<std::string> render_bucket_tags(std::string_view value) {
  const auto tags = decode_bucket_tags(value);
  if (!tags) return tags.error();
  return write_tagging_document(*tags);
}

}  // namespace firn::gateway
