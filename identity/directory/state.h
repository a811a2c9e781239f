#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "editor.h"
#include "firn/identity/directory.h"
#include "snapshot.h"

namespace firn::identity {

/// Lets one coroutine at a time, of any io thread, do a piece of work.
class Turn {
  struct Queue {
    std::mutex mutex;
    bool is_taken = false;
    /// Shared because a waiter may be cancelled before it is woken.
    std::vector<std::shared_ptr<boost::asio::steady_timer>> waiters;
  };

 public:
  /// Releases the turn with its last copy. It may outlive the turn, as in a coroutine that a stop has abandoned.
  using Held = std::shared_ptr<void>;

  /// Takes the turn if it is free. Otherwise waits until its holder has finished, and returns null.
  boost::asio::awaitable<Held> take_or_wait();

 private:
  static void release(Queue& queue);

  std::shared_ptr<Queue> queue_ = std::make_shared<Queue>();
};

enum class Writer : std::uint8_t {
  any_site,
  manager,  ///< Errc::read_only_replica if another site manages identities.
};

using StoredSnapshotPtr = std::shared_ptr<const StoredSnapshot>;

struct Directory::State {
  /// May also change the directory's source.
  using Edit = std::function<Result<>(Editor&, Source&)>;

  State(metadata::Client& metadata, Server this_server) : client(metadata), server(std::move(this_server)) {}

  /// The newest snapshot, if it has all changes of that generation.
  StoredSnapshotPtr known(std::uint64_t wanted) const;
  Task<StoredSnapshotPtr> refreshed();
  Task<StoredSnapshotPtr> current();
  /// Runs `edit` and commits its changes. Runs it again after a concurrent change.
  Task<> write(Edit edit, Writer writer = Writer::any_site);
  Task<> try_write(const Edit& edit, Writer writer);
  /// A snapshot that has the local or the shared token key.
  Task<StoredSnapshotPtr> with_token_key(RecordType type);

  metadata::Client& client;
  const Server server;
  const std::uint64_t serial = next_serial();
  Turn refreshing, writing;

  mutable std::mutex mutex;  ///< Guards the members below.
  StoredSnapshotPtr snapshot;
  std::uint64_t generation = 0;
  std::uint64_t failures = 0;
  Error last_failure;
};

/// Stores a new random token key.
Result<> replace_token_key(Editor& editor, RecordType type);

}  // namespace firn::identity
