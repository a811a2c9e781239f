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
  metadata::Client& metadata_;
  MasterKeys& masters_;
  KeyRing& ring_;
};

/// A sealed value is a version byte, the id of its sealing key, and the result of `aead_seal`.
class SecretSealer final : public metadata::Sealer {
 public:
  SecretSealer(MasterKeys& masters, KeyRing& ring) : masters_(masters), ring_(ring) {}

  Task<std::string> seal(std::string value) override;
  Task<std::string> open(std::string sealed) override;

 private:
  MasterKeys& masters_;
  KeyRing& ring_;
};

}  // namespace firn::kms
