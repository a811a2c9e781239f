#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "firn/metadata/entries.h"
#include "firn/objects/key_source.h"
#include "master_keys.h"

namespace firn::kms {

/// The entry (cluster, "kms-key", id). Members are stored by position: append only.
struct StoredKey {
  Uuid id;
  std::string bucket;  ///< Empty for a sealing key.
  Wrapper wrapper;
  std::string wrapped;
};

struct ListedKey {
  StoredKey key;
  metadata::Revision revision = metadata::kAbsent;
};

/// The slot of the sealing key that was first stored under `wrapper`.
std::string sealing_slot(const Wrapper& wrapper);

/// The stored keys, and a cache of unwrapped ones. A slot names the key that new data of one purpose gets.
///
/// Threads: any io thread.
class KeyRing {
 public:
  KeyRing(metadata::Client& metadata, MasterKeys& masters) : metadata_(metadata), masters_(masters) {}

  Task<objects::BucketKeyPtr> find(Uuid id);
  Task<std::optional<StoredKey>> read(Uuid id);
  /// The slot's key, or null.
  Task<objects::BucketKeyPtr> find_in(std::string slot);
  /// The same in its stored form. Needs no master key.
  Task<std::optional<StoredKey>> read_in(std::string slot);
  /// Creates the slot's key, unless another caller does so first.
  Task<objects::BucketKeyPtr> create_in(std::string slot, std::string bucket, Wrapper wrapper);
  /// Stores a key that has no slot, unless it exists under a configured master key.
  Task<> add(objects::BucketKey key, Wrapper wrapper);
  Task<std::vector<ListedKey>> list();
  /// Errc::revision_mismatch if the key was wrapped again meanwhile.
  Task<> rewrap(ListedKey listed, Wrapper wrapper);

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Cached {
    objects::BucketKeyPtr key;
    Time refresh, expiry;
  };
  Task<objects::BucketKeyPtr> load(Uuid id);
  Task<std::optional<Uuid>> id_in(std::string slot);
  /// Errc::kms_unavailable if keys are stored under this master key's name, and it unwraps none of them.
  Task<> check_value(Wrapper wrapper);
  Task<metadata::EntryChange> wrapped_entry(objects::BucketKey key, Wrapper wrapper, metadata::Revision expected);

  metadata::Client& metadata_;
  MasterKeys& masters_;
  std::mutex mutex_;
  std::unordered_map<Uuid, Cached> cache_;
  std::map<std::string, Uuid> slots_;     // A slot never changes.
  std::map<Wrapper, StoredKey> samples_;  // The key that last passed `check_value`.
  Time next_sweep_;
};

}  // namespace firn::kms
