#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/identity/directory.h"
#include "firn/identity/position.h"

/// The directory between sites (docs/internals/formats/identity.md). Members of these structs are sent by position
/// (wire.h).
namespace firn::identity {

/// An encoded record with its secrets in the clear. An empty value means that the record is absent.
struct RecordValue {
  std::string key, value;
};

/// Asks for a page of all records if `page_after` is set, and otherwise for the changes after `from`.
struct Cursor {
  Position from;
  std::optional<std::string> page_after;
};

/// The state of a site's directory. It has no secret.
struct Standing {
  Source source;  ///< Its version has the sequence at the manager too.
  Position position;
  bool has_identities = false;
};

struct Delta {
  Standing standing;
  bool is_lost = false;  ///< The log does not continue from the cursor.
  std::vector<RecordValue> records;
  Position reached;   ///< The position after these changes.
  bool more = false;  ///< More pages or changes follow.
};

/// A revocation that the manager does not know, and the sender's current value of the record that it concerns.
struct MissedRevocation {
  RecordValue revocation;
  std::string current;
};

/// Another site's directory.
class Upstream {
 public:
  virtual ~Upstream() = default;
  virtual Task<Delta> read(Cursor cursor) = 0;
  virtual Task<> replay(std::vector<MissedRevocation> revocations) = 0;
};

struct UpstreamSite {
  Uuid id;
  std::string name;
  bool is_home = false;  ///< By this site's knowledge.
};

/// The part of a site in a set whose home it is.
struct Management {
  std::uint64_t term = 0;
  std::vector<Uuid> readers;  ///< The sites that may copy the directory.
  std::vector<Uuid> former;   ///< The sites that may not. If one of them had the token key, the key is replaced.
  bool takes_over = false;    ///< Otherwise nothing happens while the directory names another manager.
};

/// Copies a directory between sites. One site, the manager, changes it, and the others are read-only.
///
/// Threads: any io thread. It has no state of its own.
class Replication {
 public:
  explicit Replication(Directory& directory);

  Task<Standing> standing() const;

  /// Shares this site's directory, with this site as its manager. Writes only if something has changed.
  Task<> manage(Management management) const;
  /// Returns less than 1 MiB.
  Task<Delta> read(Cursor cursor) const;
  /// Repeats revocations that another site has made or seen. Errc::read_only_replica unless this site is the manager.
  Task<> replay(std::vector<MissedRevocation> revocations) const;

  /// Makes a directory without identities read-only until its first copy. Does nothing to any other.
  Task<> expect_copy(UpstreamSite manager) const;
  /// Copies the directory of `site` in one transaction, if that is the home and manages it, or has a newer version.
  /// First gives it the revocations that it lacks. Returns the standing of `site`.
  /// Errc::site_conflict if this site has identities of its own, which it then keeps.
  Task<Standing> pull(UpstreamSite site, Upstream& upstream) const;
  /// Keeps the identities as this site's own, and ends all sessions that other sites could have issued.
  Task<> leave() const;

  /// A blocked access key and its sessions do not work at this site. Needs no other site.
  Task<> set_blocked(std::string access_key, bool is_blocked) const;
  Task<std::vector<std::string>> blocked_keys() const;

 private:
  Directory::State& state_;
};

}  // namespace firn::identity
