#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"

namespace firn::backup {

inline constexpr std::string_view kLedgerEntry = "backup/schedule";

/// The backups that this store has made, and the state of its schedule: docs/internals/formats/backups.md. Retention
/// deletes only backups that are listed here.
struct Ledger {
  std::string series;             ///< Empty: there is no ledger yet.
  std::uint64_t map_version = 0;  ///< When the ledger began. It shows a later restore.
  std::string target;
  UnixMs since_ms = 0;                 ///< When the target was set.
  std::uint64_t number = 0;            ///< The highest that was used.
  std::vector<std::string> verified;   ///< Ids, oldest first.
  std::vector<std::string> abandoned;  ///< Ids of attempts that failed.
  std::string pending;                 ///< The name of the backup that is being written or verified.
  std::string last;                    ///< The name of the newest verified backup at `target`.
  std::uint64_t last_bytes = 0;
  std::string failure;
  UnixMs failing_since_ms = 0;
};

/// Drops the oldest ids beyond the limits of the format, and shortens `failure`.
std::string encode_ledger(const Ledger& ledger);
/// Returns an empty ledger for an invalid text or a later version. That deletes nothing.
Ledger decode_ledger(std::string_view text);

}  // namespace firn::backup
