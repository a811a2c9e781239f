#pragma once

#include <optional>
#include <string>
#include <vector>

#include "firn/metadata/client.h"
#include "firn/objects/body.h"
#include "firn/objects/store.h"
#include "firn/volume/client.h"
#include "src/extent_ids.h"
#include "src/protection.h"
#include "src/write_through.h"

namespace firn::objects {

/// A body that is stored and verified, and ready for its metadata commit.
struct StoredBody {
  metadata::BodyRef ref;
  std::uint64_t size_bytes = 0;
  std::string etag;  ///< As a part stores it. An object's is `shown_etag` of it.
  metadata::Checksum checksum;
  std::optional<ExtentIds::Ticket> ticket;  ///< Kept until the commit has returned: the lease must stay open.
  std::vector<metadata::CipherRun> cipher = {};
};

/// Where bodies go.
struct BodyPlace {
  volume::Client& volumes;
  ExtentIds& ids;
  BucketId bucket;
  std::uint64_t inline_bytes_max = 0;
  bool opaque_etags = false;               ///< As in Store::Options.
  const Protection* protection = nullptr;  ///< Null: the bytes are stored as they are.
  WriteThrough cached = {};
};

/// Reads a body from its source, hashing it once: a small one into memory, others into an extent writer's windows.
/// Errc::bad_digest if it does not match `integrity`, which leaves the written data as an orphan. The size and the
/// checksum refer to the plaintext.
Task<StoredBody> store_body(const BodyPlace& place, const Integrity& integrity, BodySource& source);

/// The same without an ETag or a checksum, for a source that verifies its own bytes.
Task<StoredBody> store_unhashed_body(const BodyPlace& place, BodySource& source);

}  // namespace firn::objects
