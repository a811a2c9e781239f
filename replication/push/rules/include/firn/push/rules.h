#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/model.h"

namespace firn::push {

/// A rule of PutBucketReplication. Stored by member position (wire.h): append only.
struct Rule {
  std::string id;
  bool enabled = false;
  bool legacy = false;  ///< The first version of the schema: a prefix, and no filter or priority.
  std::uint32_t priority = 0;
  std::string prefix;
  metadata::NameValues tags;
  bool conjunction = false;   ///< The filter was written with <And>.
  std::string arn;            ///< The destination as the client wrote it.
  std::string target;         ///< The name of the target that `arn` selects.
  std::string storage_class;  ///< Empty: that of the source.
  bool delete_markers = false;
  bool existing_objects = false;
  std::optional<bool> replica_modifications;
  std::optional<bool> sse_kms_objects;
  std::string replica_kms_key;  ///< The target encrypts the replicas of SSE-KMS objects with it.
  friend bool operator==(const Rule&, const Rule&) = default;
};

/// Errc::invalid_request or invalid_argument, with S3's message.
Result<> check_rules(std::span<const Rule> rules);

/// The target's enabled rule with the highest priority that matches, or null.
const Rule* find_rule(std::span<const Rule> rules, std::string_view target, std::string_view key,
                      const metadata::NameValues& tags);

/// As on AWS, a rule leaves out SSE-KMS objects unless it asks for them, and delete markers likewise.
bool selects(const Rule& rule, const metadata::Object& version);

/// Whether the key publishes other files as a version of a Delta, Iceberg or Hudi table.
bool is_commit_file(std::string_view key);

}  // namespace firn::push
