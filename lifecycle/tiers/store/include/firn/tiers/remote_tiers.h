#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/client.h"
#include "firn/objects/tier_source.h"

namespace firn {
class Runtime;
}

namespace firn::tiers {

struct Tier;
struct TierSettings;

inline constexpr std::uint64_t kTierObjectBytesMax = 512 << 20;
inline constexpr std::size_t kContentsBytesMax = 16 << 20;

struct TierUpload {
  std::string tier;
  Uuid object;
  std::uint64_t payload_bytes = 0;  ///< From 1 to kTierObjectBytesMax.
  /// Opens the payload from its start. Called again for each pass and each retry.
  std::function<Task<std::unique_ptr<objects::ObjectReader>>()> open;
  std::string contents;  ///< Opaque here: says what the object holds. At most kContentsBytesMax.
};

struct TierContents {
  std::uint64_t payload_bytes = 0;
  std::string contents;
};

struct TierListing {
  std::vector<Uuid> objects;
  std::optional<std::string> next;  ///< Continues the listing.
};

/// An object in a tier whose key says that a node of this installation uses it. Stored by position: append only.
struct OwnerMark {
  NodeId node;
  std::uint64_t sequence = 0;
  Uuid token;
  bool operator==(const OwnerMark&) const = default;
};

/// The configured tiers, and the objects that this installation keeps in their remote stores.
///
/// Errors: Errc::not_found only for an unknown tier; tier_unavailable; corrupt for a missing or damaged object.
/// Threads: any io thread.
/// Memory: 256 KiB for each of a tier's first 32 readers on a thread, 32 KiB for any other, and the connections.
class RemoteTiers final : public objects::TierSource {
 public:
  /// The arguments must outlive it.
  RemoteTiers(Runtime& runtime, metadata::Client& metadata);
  ~RemoteTiers() override;

  Task<std::vector<std::string>> names();
  Task<std::vector<Tier>> tiers();
  Task<Tier> find(const std::string& tier);

  // The errors of `add` and `check` have a message for the administrator.

  /// Probes the store and records the tier, and calls `admit` in between. With `replace`, the tier may
  /// exist with the same bucket and prefix. Another URL must have its objects.
  Task<Tier> add(const std::string& tier, const TierSettings& settings, bool replace, std::function<Task<>()> admit);
  /// Writes, reads, lists and deletes a probe object.
  Task<Tier> check(const std::string& tier);
  /// Forgets the tier and its credentials. The caller has made sure that nothing refers to it.
  Task<> erase(const std::string& tier);

  /// Returns after the store has confirmed the object and its end was read back. After a failure the object may
  /// exist, or may still appear. An error of the payload is returned as it is, but not_found as source_changed.
  Task<> upload(const TierUpload& upload);
  std::unique_ptr<objects::ObjectReader> read(const metadata::Tiered& location, ByteRange range) override;
  /// Repeats this node's reads that found an object missing or damaged, unless no version needs that object any more.
  /// Returns the first failure, or an empty string.
  Task<std::string> recheck_damage(const std::string& tier);
  Task<TierContents> read_contents(const std::string& tier, const Uuid& object);
  /// Removes all remote versions and delete markers of the object. Succeeds if there are none.
  Task<> remove(const std::string& tier, const Uuid& object);
  /// This installation's objects of one metadata group, including those with only noncurrent remote versions.
  Task<TierListing> list(const std::string& tier, metadata::GroupId group, std::optional<std::string> next);

  Task<> write_mark(const std::string& tier, const OwnerMark& mark);
  Task<> remove_mark(const std::string& tier, const OwnerMark& mark);
  Task<std::vector<OwnerMark>> list_marks(const std::string& tier);

  /// Aborts the transfers under way, and later ones. From the main thread.
  void stop();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::tiers
