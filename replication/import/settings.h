#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "firn/import/session.h"
#include "firn/import/source.h"
#include "firn/lifecycle/rules.h"
#include "firn/metadata/versions.h"

namespace firn::importing {

/// Copies the settings of one bucket, and names in the report those that Firn does not take.
///
/// Firn remembers a hash of each setting that it wrote. A setting with another value is a client's, and is kept.
class Settings {
 public:
  Settings(Session& session, Source& source, const Destination& destination)
      : session_(session), source_(source), destination_(destination) {}

  /// Lifecycle rules are stored disabled, because expiry would remove versions that the next run copies again.
  Task<> copy(const metadata::Versioning& versioning);
  /// Stores the rules that `copy` has read with their status at the source.
  Task<> enable_lifecycle();
  /// Whether the source may have a policy that `copy` did not take, and no client has set one at Firn.
  Task<bool> has_dropped_policy();

 private:
  Task<std::optional<std::string>> read(const char* subresource, bool& known);
  Task<> copy_document(const char* subresource);
  Task<std::optional<metadata::InitialEntry>> read_access_setting(const char* subresource, std::string_view title);
  Task<> copy_dialect();
  Task<> copy_policy();
  Task<> copy_encryption();
  Task<> read_lifecycle();
  Task<bool> drop_unknown_tiers(lifecycle::Rule& rule);
  Task<> write_lifecycle(lifecycle::Rules rules);
  Task<> name_unsupported();
  /// An empty value removes the setting.
  Task<> write(std::string name, metadata::InitialEntry wanted);
  void note(const std::string& text);

  Session& session_;
  Source& source_;
  const Destination& destination_;
  std::optional<lifecycle::Rules> rules_;  ///< Unset if they could not be read.
  std::set<std::string> unserved_;         ///< The subresources that the source does not know.
  bool lacks_policy_ = false;
};

/// The versioning and object lock of the source's bucket.
Task<metadata::Versioning> read_source_versioning(Session& session, Source& source, const std::string& bucket);

}  // namespace firn::importing
