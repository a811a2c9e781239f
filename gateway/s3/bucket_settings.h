#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/entries.h"
#include "firn/metadata/shared_bytes.h"
#include "s3/request.h"

namespace firn::gateway {

// The handlers of all bucket settings, such as ?cors and ?tagging. bucket_settings.cpp has the table of settings.
Task<Reply> get_bucket_setting(Request& request);
Task<Reply> put_bucket_setting(Request& request);
Task<Reply> delete_bucket_setting(Request& request);

/// Whether Firn can store the setting. Otherwise Put is NotImplemented, and Get and Delete find nothing.
bool is_stored_setting(std::string_view subresource);

using metadata::kSettingKind;

/// The stored entry, if the bucket has that setting. Errc::no_such_bucket.
Task<std::optional<metadata::Entry>> read_setting(objects::Store& store, BucketId bucket, std::string_view subresource,
                                                  metadata::ReadToken token = {});

/// Takes one query for each thousand such buckets in a metadata group.
Task<std::vector<metadata::BucketWithSetting>> list_buckets_with_setting(metadata::Client& client,
                                                                         std::string_view subresource);

/// Replaces the setting. An empty `value` removes it. Errc::feature_level_required, and revision_mismatch if the entry
/// does not have the `expected` revision.
Task<> write_setting(objects::Store& store, BucketId bucket, std::string_view subresource, std::string value,
                     std::optional<metadata::Revision> expected = {});

}  // namespace firn::gateway
