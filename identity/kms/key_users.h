#pragma once

#include "firn/metadata/sealed.h"
#include "firn/objects/key_source.h"
#include "key_ring.h"

namespace firn::kms {

/// Gives each bucket one key for each master key that its objects name.
class BucketKeys final : public objects::KeySource {
 public:
  BucketKeys(metadata::Client& metadata, MasterKeys& masters, KeyRing& ring)
      : metadata_(metadata), masters_(masters), ring_(ring) {}

  Task<objects::BucketKeyPtr> current(BucketId bucket, std::string master_key) override;
  Task<objects::BucketKeyPtr> find(Uuid id) override;
  Task<bool> has(Uuid id) override;
  Task<> adopt(objects::BucketKey key) override;
  std::string default_master_key() const override { return masters_.best().name; }

 private:
  /// The master key for a new bucket key: the one that `name` was rotated to, or else the one of that name.
  Task<Wrapper> wrapper_for(std::string name);

  metadata::Client& metadata_;
  MasterKeys& masters_;
  KeyRing& ring_;
};

/// A sealed value is a version byte, the id of its sealing key, and the result of `aead_seal`.
class SecretSealer final : public metadata::Sealer {
 public:
  SecretSealer(MasterKeys& masters, KeyRing& ring) : masters_(masters), ring_(ring) {}

  Task<std::string> seal(std::string value) override;
  /// Errc::kms_not_configured if other master keys have replaced the key that `sealed` needs. Its owner may then let
  /// an operator overwrite the value. A wrong value or an outage of Vault is Errc::kms_unavailable.
  Task<std::string> open(std::string sealed) override;

 private:
  MasterKeys& masters_;
  KeyRing& ring_;
};

}  // namespace firn::kms
