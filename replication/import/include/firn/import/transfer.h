#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "firn/import/session.h"
#include "firn/import/source.h"
#include "firn/metadata/import.h"

namespace firn::importing {

/// The last encryption that was met at the source, and Firn's closest one. Saves a call to the KMS for each version.
using LastEncryption = std::pair<metadata::Encryption, metadata::Encryption>;

/// The properties of a version before a backup sent it. The store's copy may have others. Stored by member position
/// (wire.h): append only.
struct Original {
  UnixMs modified_ms = 0;
  std::string etag;
  metadata::Checksum checksum;  ///< Over all bytes.
  std::string storage_class;
  metadata::NameValues tags;
  metadata::Retention retention;
  metadata::LegalHold legal_hold = metadata::LegalHold::unset;
  metadata::Encryption encryption;
};

/// The state of the task for one key.
struct Worker {
  Session& session;
  const Destination& destination;
  Source& source;
  LastEncryption& last_encryption;
  std::uint64_t commits = 0;  ///< Versions and pieces that it has made durable.
  /// Set for a restore. The version then gets these values and no receipt, and may follow a client's version.
  const Original* original = nullptr;
  std::string source_key = {};  ///< If set, a transfer reads this key of the source.
};

/// Runs when a version's bytes are stored and verified. Returns the version to commit it on top of.
using BeforeCommit = std::function<Task<metadata::NewestVersion>()>;

/// Copies one version or delete marker on top of `newest`. The pieces of a large version wait in a multipart upload,
/// from which a later attempt continues. Errc::bad_digest if the bytes contradict the source's ETag and checksum,
/// or if neither proves them and a second read differs.
Task<metadata::NewestVersion> copy_version(Worker& worker, const std::string& key, const SourceVersion& version,
                                           metadata::NewestVersion newest, BeforeCommit before_commit);

/// The tags, retention and legal hold that the version has at the source now.
Task<metadata::Attributes> read_tags_and_lock(Worker& worker, const std::string& key, const SourceVersion& version);

/// Aborts the uploads that `copy_version` has left in the bucket.
Task<> abort_unfinished_copies(objects::Store& store, BucketId bucket);

}  // namespace firn::importing
