#pragma once

#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "store/rocks_store.h"
#include "store/state_mirror.h"

namespace firn::metadata {

/// Compares the state's files on all members with the checksums they were written with, and repairs copies from each
/// other.
///
/// Threads: any; `read_back` is called by the node's maintenance and may take as long as reading all new files does.
class StateGuard {
 public:
  struct Counts {
    std::uint64_t files_read_back = 0;
    std::uint64_t copies_repaired = 0;
  };

  StateGuard(RocksStore& store, StateMirror& mirror);

  /// Trusts the members' records of files verified before this start, `except` files copied since.
  Result<> trust_marks(const std::set<std::string>& except);
  /// Discards completed and running verifications, because the state or a member was replaced.
  void forget();

  /// Verifies every unverified state file on every member, bypassing the page cache, and then removes the files that
  /// they replaced. A bad copy is rewritten, and its member dropped if that fails. Restarts if a member joins, whose
  /// copies are unverified.
  Result<> read_back();

  /// Like read_back, of all files.
  Result<> read_back_all();

  /// Copies the state to a member, as StateMirror::join does. Returns the copied files.
  Result<std::vector<std::string>> join(const StateMirror::Member& member);

  /// Repairs the file that RocksDB's message of a corruption names. Whether a sound copy was found.
  bool heal(const std::string& detail);

  Counts counts() const;

 private:
  using LiveFile = RocksStore::LiveFile;
  /// False if `forget` invalidated the pass.
  Result<bool> read_back_once();
  Result<std::vector<std::string>> join_held(const StateMirror::Member& member);
  Result<> check_table(const LiveFile& file);
  Result<> check_small_file(const LiveFile& file);
  /// Writes only to the members in `seen`.
  void write_marks(const std::vector<LiveFile>& files, const std::vector<StateMirror::Member>& seen);

  RocksStore& store_;
  StateMirror& mirror_;
  /// Serialises verification and repair. Two concurrent rewrites of one copy would interfere, and a good drive would
  /// appear to lose writes.
  std::mutex checking_;
  std::mutex marking_;           ///< Held while verified files are recorded. Taken before `checking_`.
  std::uint64_t forgotten_ = 0;  ///< How often `forget` was called. Under `marking_`.
  mutable std::mutex mutex_;
  std::set<std::string> verified_;
  Counts counts_;
};

}  // namespace firn::metadata
