#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/entries.h"
#include "firn/metadata/entry_value.h"

namespace firn::metadata {

/// The remote targets of one kind, such as tiers. Each is a sealed entry of the cluster's scope, keyed by its name.
///
/// An entry whose master key is missing has an empty value, so that an operator can still replace or remove it.
/// Threads: any io thread. Define a registry as a constant, because it must outlive its calls.
struct Registry {
  std::string_view kind;
  std::string_view noun;    ///< For messages: "event target".
  std::string_view remedy;  ///< The command to run after the loss of a master key, with {} for the name.
  std::optional<std::size_t> entries_max = {};

  /// Errc::not_found.
  Task<Entry> read(Client& client, std::string name) const;
  /// In name order.
  Task<std::vector<Entry>> list(Client& client) const;
  /// Returns the entry to replace, or one with the revision kAbsent if the name is free.
  /// Errc::already_exists without `replace`; invalid_request if the registry is full.
  Task<Entry> prepare_write(Client& client, std::string name, bool replace) const;
  /// Errc::revision_mismatch if the entry has changed since `prepare_write` returned it.
  Task<> write(Client& client, Entry prepared, std::string value) const;
  /// Idempotent.
  Task<> remove(Client& client, std::string name) const;

  /// Errc::kms_unavailable if the master key is missing; corrupt or unsupported_version.
  template <class Settings>
  Result<Settings> decode(const Entry& entry) const {
    if (entry.value.empty()) return missing_master_key(entry.key);
    Result<Settings> settings = decode_value<Settings>(entry.value);
    if (!settings) return unreadable(entry.key, settings.error().code);
    return settings;
  }

  /// Fails if any entry cannot be decoded.
  template <class Settings>
  Task<std::map<std::string, Settings>> read_all(Client& client) const {
    CO_TRY_LET(const std::vector<Entry> entries, co_await list(client));
    std::map<std::string, Settings> all;
    for (const Entry& entry : entries) {
      CO_TRY_LET(all[entry.key], decode<Settings>(entry));
    }
    co_return all;
  }

  Error not_found(std::string_view name) const;
  Error unreadable(std::string_view name, Errc code = Errc::corrupt) const;
  Error missing_master_key(std::string_view name) const;
};

}  // namespace firn::metadata
