#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/metadata/changes.h"
#include "firn/metadata/versions.h"

namespace firn::metadata {

inline constexpr std::size_t kAclBytesMax = 64 << 10;

/// Command: a ChangeVersion that applies only to the record that the request was authorised on. It can also replace
/// the ACL. Needs feature level 2. Members are stored by position (wire.h): append only.
///
/// Errc::source_changed if the version was replaced or changed since: read it and authorise again. Otherwise the errors
/// are those of ChangeVersion.
struct ChangeCheckedVersion {
  using Response = VersionId;
  BucketId bucket;
  ChangeVersion change;                 ///< Its own `bucket` is ignored.
  VersionOrder order;                   ///< Object::order of the authorised record.
  std::uint64_t changed = 0;            ///< Object::changed of that record.
  std::optional<std::string> acl = {};  ///< The new Attributes::acl. An empty string removes all grants.
};

/// A new ACL is logged as Change::Kind::tags_changed with this value.
inline constexpr std::string_view kAclValue = "acl";

inline bool is_acl_change(const Change& change) {
  return change.kind == Change::Kind::tags_changed && change.value == kAclValue;
}

}  // namespace firn::metadata
