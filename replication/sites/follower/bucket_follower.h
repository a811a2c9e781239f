#pragma once

#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "follower/pipeline.h"
#include "follower/resync.h"

namespace firn::replication::follower {

/// Decides how one replica advances: it runs pipelines, begins and finishes resyncs, retries, and records problems.
///
/// Threads: io thread 0. All that it needs to resume is in the metadata.
class BucketFollower {
 public:
  /// `may_have_pieces`: an earlier attempt may have abandoned a transfer.
  BucketFollower(Resources& resources, std::shared_ptr<Gate> gate, BucketId replica, bool may_have_pieces);

  /// Before `run`, and then with each summary.
  void update(const metadata::BoundBucket& own, const Member& source, const metadata::BoundBucket& theirs);
  /// Returns when the bucket is idle, is no replica any more, or has had no `update` for a while.
  boost::asio::awaitable<void> run();
  void stop();

  bool may_have_pieces() const { return may_have_pieces_; }

 private:
  enum class Next : std::uint8_t { again, end };

  /// A peer as one summary showed it.
  struct Source {
    Member member;
    metadata::BoundBucket bucket;

    bool writes() const { return bucket.binding.role == metadata::Binding::Role::writer; }
  };

  bool is_wanted() const;
  Task<Next> advance();
  Task<Next> swap(const Copies& copies);
  Task<Next> resync(const Copies& copies, const Source& source, Resync resync);
  Task<Plan> make_plan(const Copies& copies, const Source& source);
  Task<> run_pipeline(const Copies& copies, const Source& source);
  bool has_recovered(const Progress& progress, const Source& source) const;
  Task<Next> handle_rejection(const Copies& before, const Source& source, Error rejection);
  Task<bool> make_space();
  Task<> report(const Error& failure);
  Task<> set_problem(metadata::Problem::Kind kind, std::string message);

  Resources& resources_;
  metadata::Client& metadata_;
  const std::shared_ptr<Gate> gate_;
  const BucketId replica_;
  std::string name_;
  Source source_;
  BucketId shadow_;  ///< As of the last update.
  SteadyClock::time_point updated_, source_confirmed_;
  std::shared_ptr<Pipeline> pipeline_;
  boost::asio::steady_timer backoff_;
  bool may_have_pieces_;

  metadata::Problem problem_;  ///< As stored.
  // Since the last progress.
  unsigned failures_ = 0;
  SteadyClock::time_point failing_since_;
  std::optional<VersionName> failed_version_, unshared_;
  bool failed_in_scan_ = false;
  bool failed_in_commit_ = false;
  SteadyClock::time_point space_expected_;  ///< Until then, deleted data may still give its space back.
};

}  // namespace firn::replication::follower
