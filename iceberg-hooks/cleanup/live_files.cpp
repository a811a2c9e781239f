#include "live_files.h"

#include <algorithm>
#include <iterator>
#include <random>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/invariant.h"
#include "firn/base/percent_decoding.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/s3_path.h"
#include "firn/metadata/catalog.h"
#include "firn/objects/store.h"

namespace firn::iceberg::cleanup {
namespace {

/// 32 MiB and 8 MiB. If the names overflow, the keys whose names fall out of range count as live.
constexpr std::size_t kKeysMax = 4 << 20;
constexpr std::size_t kNamesMax = 1 << 20;
/// A stream's manifests have one file each, and a call on the blocking pool costs more than adding it.
constexpr std::size_t kAddedPathsMin = 1000;
/// How often a walk may lose a manifest to another expiry.
constexpr int kWalksMax = 3;
/// A partition value is encoded once by Iceberg, and at most twice more on its way into a URI.
constexpr int kDecodingsMax = 4;

ReachableSet new_set(std::size_t capacity) {
  std::random_device random;
  return {capacity, std::uint64_t{random()} << 32 | random()};
}

/// The form that all spellings of a key share: decoded, and without empty, "." and ".." segments.
std::string canonical(std::string_view path) {
  std::string plain(path);
  for (int round = 0; round < kDecodingsMax && plain.find('%') != std::string::npos; ++round) {
    plain = percent_decoded_leniently(plain, PlusSign::plus);
  }
  std::ranges::replace(plain, '+', ' ');
  std::string joined;
  for (std::string_view rest = plain; !rest.empty();) {
    const std::string_view segment = rest.substr(0, rest.find('/'));
    rest.remove_prefix(std::min(rest.size(), segment.size() + 1));
    if (segment == "..") {
      if (!joined.empty()) joined.resize(joined.rfind('/'));
    } else if (!segment.empty() && segment != ".") {
      joined.append("/").append(segment);
    }
  }
  return joined;
}

std::string_view file_name(std::string_view path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

LiveFiles::LiveFiles(const TableJob& job, TableScope scope)
    : job_(job), scope_(std::move(scope)), keys_(new_set(kKeysMax)), names_(new_set(kNamesMax)) {
  start_pass(keys_);
}

void LiveFiles::assume_expired(SnapshotIds snapshots) {
  expired_ = std::move(snapshots);
  table_visited_.clear();
}

void LiveFiles::start_pass(ReachableSet keys) {
  keys_ = std::move(keys);
  restart_walk();
  kept_walk_.emplace(job_, std::bind_front(&LiveFiles::add, this),
                     SnapshotWalk::Options{true, std::bind_front(&LiveFiles::has_manifest, this)});
  kept_visited_ = 0;
  others_visited_.clear();
}

void LiveFiles::restart_walk() {
  table_walk_.emplace(job_, std::bind_front(&LiveFiles::add, this), SnapshotWalk::Options{});
  table_visited_.clear();
}

bool LiveFiles::next_pass() {
  std::optional<ReachableSet> next = keys_.next();
  const bool more = next.has_value();
  if (more || !first_pass_) start_pass(more ? *std::move(next) : new_set(kKeysMax));
  first_pass_ = !more;
  return more;
}

Task<> LiveFiles::refresh() {
  CO_TRY_LET(TableVersion version, co_await job_.table.load());
  for (int walks = 1;; ++walks) {
    CO_TRY_LET(const TableScope scope, co_await scope_of(job_, *version.metadata, scope_.is_pinned));
    if (scope.uuid != scope_.uuid || scope.prefix != scope_.prefix || scope.guarded != scope_.guarded) {
      co_return refusal("The table's UUID, location or guard changed during the job.");
    }
    const Result<> added = co_await add_table(version);
    if (added) break;
    restart_walk();
    if (added.code() != Errc::unprocessable) co_return added;
    CO_TRY_LET(TableVersion later, co_await job_.table.load());
    if (later.metadata_location == version.metadata_location || walks == kWalksMax) {
      co_return refusal("Firn cannot tell which files are live. " + added.error().message);
    }
    version = std::move(later);
  }
  for (; kept_visited_ < kept_.size(); ++kept_visited_) CO_TRY(co_await kept_walk_->visit(kept_[kept_visited_]));
  CO_TRY(co_await add_unpinned_tables());
  const std::function<Result<>()> sort = [this] {
    add_batch();
    keys_.sort();
    names_.sort();
    return Unit{};
  };
  CO_TRY(co_await run_charged(job_, sort));
  // A pass that had skipped the table would take all of its files for orphans.
  const auto current = key_in(job_.bucket.name, version.metadata_location);
  co_return FIRN_INVARIANT(!current || !is_unreachable(*current));
}

Task<> LiveFiles::add_table(const TableVersion& version) {
  if (!table_visited_.empty() && version.metadata_location == table_visited_) co_return Unit{};
  const std::function<Result<Roots>()> select = [&] {
    for (const std::string& path : version.metadata->previous_metadata_files()) add_path(path);
    add_path(version.metadata_location);
    Roots roots = select_roots(*version.metadata, [this](std::int64_t id) { return !expired_.contains(id); });
    std::erase_if(roots.snapshots, [this](const SnapshotFiles& snapshot) {
      return table_walk_->has_visited(SnapshotWalk::Level::manifest_list, snapshot.manifest_list);
    });
    return roots;
  };
  CO_TRY_LET(const Roots roots, co_await run_charged(job_, select));
  CO_TRY(co_await table_walk_->visit(roots));
  table_visited_ = version.metadata_location;
  co_return Unit{};
}

Task<> LiveFiles::add_unpinned_tables() {
  metadata::ListPendingTables query{.scope = job_.bucket.id};
  for (bool more = true; more;) {
    CO_TRY_LET(const auto page, co_await job_.store.metadata().read(query));
    more = page.truncated;
    for (const metadata::Table& other : page.rows) {
      query.after_bucket = other.bucket;
      query.after_id = other.id;
      if (other.state != metadata::TableState::live || other.fully_pinned) continue;
      if (!others_visited_.insert(other.pointer.metadata_location).second) continue;
      const std::string key(key_in(job_.bucket.name, other.pointer.metadata_location).value_or(""));
      CO_TRY_LET(const Roots roots, co_await read_roots(job_, key));
      CO_TRY(co_await kept_walk_->visit(roots));
    }
  }
  co_return Unit{};
}

Task<> LiveFiles::add(SnapshotWalk::Level, std::vector<std::string> paths) {
  std::ranges::move(paths, std::back_inserter(unadded_));
  if (unadded_.size() < kAddedPathsMin) co_return Unit{};
  const std::function<Result<>()> add_all = [this] { return add_batch(), Unit{}; };
  co_return co_await run_charged(job_, add_all);
}

void LiveFiles::add_batch() {
  for (const std::string& path : std::exchange(unadded_, {})) add_path(path);
}

void LiveFiles::add_path(std::string_view path) {
  if (const auto key = key_in(job_.bucket.name, path)) {
    keys_.add(canonical(*key));
  } else {
    // Another scheme or authority, or a relative path, may still lead into this bucket.
    names_.add(file_name(canonical(path)));
  }
  // Some readers cut off a query or fragment.
  if (const std::size_t end = path.find_first_of("?#"); end != std::string_view::npos) add_path(path.substr(0, end));
}

bool LiveFiles::is_unreachable(std::string_view key) const {
  if (!FIRN_INVARIANT(unadded_.empty())) return false;
  const std::string form = canonical(key);
  return keys_.excludes(form) && names_.excludes(file_name(form));
}

bool LiveFiles::is_live(std::string_view key) const { return keys_.covers(canonical(key)) && !is_unreachable(key); }

bool LiveFiles::has_manifest(std::string_view path) const {
  return table_walk_->has_visited(SnapshotWalk::Level::manifest, path);
}

}  // namespace firn::iceberg::cleanup
