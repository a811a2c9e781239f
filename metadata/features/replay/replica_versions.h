#pragma once

#include <optional>
#include <string_view>

#include "apply/context.h"
#include "firn/metadata/replay.h"
#include "versions/version_editor.h"

namespace firn::metadata {

/// Errc::no_such_bucket; site_conflict unless the bucket is a replica or a shadow.
Result<Binding> load_replica(const Context& context, BucketId bucket);

/// Applies the source's versions to a replica within one command. It goes by the records, and ignores the bucket's
/// versioning settings and pins. The caller stores the binding.
///
/// During a scan the replica has the newest versions of a key, and none of the others. So the next older version of a
/// key is either here, or will be scanned in its later state.
class ReplicaVersions {
 public:
  /// `body` is for the command's only version with bytes.
  ReplicaVersions(Context& context, Binding& binding, const ReplicaBody& body)
      : context_(context), binding_(binding), body_(body), editor_(context, binding.bucket) {}

  // Each returns the record for the local log. It has this site's location, or none for a hole.
  Result<Object> add(const Change& change);
  Result<Object> change_attributes(const Change& change);

  Result<> remove(const Change& change);

  /// Stores a version that is older than all that the key has here.
  Result<> add_scanned(const KeyedVersion& scanned);

 private:
  /// Gives `version` its local bytes and stores it, or records a hole.
  Result<> store(std::string_view key, Object& version, const VersionEditor::Displaced& displaced);
  Result<> store_hole(std::string_view key, const Object& version, const VersionEditor::Displaced& displaced);
  Result<> attach_bytes(Object& version);
  Result<std::optional<Object>> find(std::string_view key, const std::optional<VersionId>& version) const;
  Result<> check_compliance(const Retention& before, const Retention& after) const;

  Context& context_;
  Binding& binding_;
  const ReplicaBody& body_;
  VersionEditor editor_;
  bool body_used_ = false;
};

}  // namespace firn::metadata
