#include "firn/replication/verification.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/gather.h"
#include "firn/replication/peers.h"
#include "firn/replication/summary.h"
#include "verify/comparison.h"
#include "verify/pages.h"

namespace firn::replication {
namespace {

using metadata::Binding;

/// The writer may trim the changes that a page needs. A newer page of the replica needs newer ones.
constexpr int kVerificationAttemptsMax = 5;
constexpr CallOptions kPageCall{.lane = CallOptions::Lane::bulk, .timeout = std::chrono::seconds(15)};
constexpr CallOptions kHashCall{.lane = CallOptions::Lane::bulk, .timeout = std::chrono::seconds(45)};

struct Cursor {
  BucketRef bucket;
  Uuid writer, replica;
  PageStart start;
  std::optional<VersionRange> partial;  ///< The last range of a version whose other bytes are still to be hashed.
};

std::string format_cursor(const Cursor& cursor) { return to_base64(encode_call(cursor)); }

/// The last term of each bucket that any site has.
using Writers = std::map<std::pair<std::string, Uuid>, metadata::Term>;

void add_writers(const Summary& summary, const std::string& only, Writers& writers, std::set<std::string>& pending) {
  for (const metadata::BoundBucket& bucket : summary.buckets) {
    const Binding& binding = bucket.binding;
    if (binding.role == Binding::Role::shadow || (!only.empty() && binding.name != only)) continue;
    metadata::Term& known = writers.try_emplace({binding.name, binding.uuid}, binding.terms.back()).first->second;
    if (outranks(binding.terms.back(), known)) known = binding.terms.back();
  }
  for (const std::string& name : summary.pending) {
    if (only.empty() || name == only) pending.insert(name);
  }
}

void add_replicas(const Membership& membership, const Writers& writers, const std::string& site,
                  VerificationPlan& plan) {
  for (const auto& [bucket, term] : writers) {
    const auto& [name, uuid] = bucket;
    const Member* const writer = membership.set.find(term.writer.id);
    if (writer == nullptr) {
      plan.problems.push_back(fmt::format("the writer of the bucket {} is no longer in the set", name));
      continue;
    }
    for (const Member& replica : membership.set.members) {
      const bool selected =
          site.empty() || site == replica.name || (site == writer->name && replica.id == membership.self);
      if (!selected || replica.id == writer->id || !replica.takes(name)) continue;
      const Cursor cursor{.bucket = {name, uuid}, .writer = writer->id, .replica = replica.id};
      plan.replicas.push_back({name, writer->name, replica.name, format_cursor(cursor)});
    }
  }
}

/// One step of the comparison of a replica with its writer. Either may be this site.
class Step {
 public:
  Step(const Services& services, const Membership& membership, Cursor cursor)
      : services_(services),
        self_{.membership = membership, .peer = membership.own()},
        writer_(*membership.set.find(cursor.writer)),
        replica_(*membership.set.find(cursor.replica)),
        cursor_(std::move(cursor)) {}

  Task<VerificationStep> run(bool deep);

 private:
  template <class Request>
  Task<typename Request::Response> ask(const Member& site, const Request& request, CallOptions options) {
    if (site.id == self_.peer.id) return serve(services_, self_, request);
    return services_.peers.call(site, request, options);
  }
  Task<VerifiedPage> read_page(const Member& site, std::optional<metadata::Position> since);
  Task<ComparedPages> read_pages();
  /// Chooses the ranges to hash, and shortens `compared` to the versions that they complete.
  std::vector<VersionRange> choose_ranges(ComparedVersions& compared);
  Task<> compare_bytes(std::vector<VersionRange> ranges);
  std::string compare_hashes(const RangeHash& writer, const RangeHash& replica, const VersionRange& range);

  const Services& services_;
  const Caller self_;
  const Member writer_, replica_;
  Cursor cursor_;
  VerificationStep result_;
  bool continues_ = false;  ///< The step ends before the end of its page.
};

Task<VerifiedPage> Step::read_page(const Member& site, std::optional<metadata::Position> since) {
  const ReadVerifiedPage request{.bucket = cursor_.bucket, .start = cursor_.start, .since = since};
  CO_TRY_LET(VerifiedPage page, co_await ask(site, request, kPageCall));
  if (page.truncated && (cursor_.start.settings_done ? page.versions.empty() : page.settings.empty())) {
    co_return client_error(Errc::bad_digest, fmt::format("site {} sent an empty page", site.name));
  }
  co_return page;
}

/// The replica is read first, so that the writer's position is not behind its own.
Task<ComparedPages> Step::read_pages() {
  for (int attempt = 0; attempt < kVerificationAttemptsMax; ++attempt) {
    CO_TRY_LET(VerifiedPage replica, co_await read_page(replica_, std::nullopt));
    auto writer = co_await read_page(writer_, replica.position);
    if (writer.code() == Errc::consumer_lost) continue;
    if (!writer) co_return std::move(writer).error();
    co_return ComparedPages{cursor_.start, *std::move(writer), std::move(replica)};
  }
  co_return client_error(
      Errc::consumer_lost,
      fmt::format("site {} no longer has the changes that site {} is behind: verify it after its resync", writer_.name,
                  replica_.name));
}

std::vector<VersionRange> Step::choose_ranges(ComparedVersions& compared) {
  const std::optional<VersionRange> partial = std::exchange(cursor_.partial, std::nullopt);
  std::vector<VersionRange> ranges;
  std::uint64_t left_bytes = kHashedBytesMax;
  std::size_t complete = 0;
  for (; complete < compared.rows.size() && left_bytes > 0 && ranges.size() < kHashedRangesMax; ++complete) {
    const auto& [version, problem] = compared.rows[complete];
    const metadata::Object& record = version.object;
    if (!problem.empty() || record.size_bytes == 0) continue;
    const std::uint64_t stored_bytes = record.stored_bytes();
    VersionRange range{version.key, record.version, record.modified_ms, record.etag};
    if (partial && partial->key == range.key && partial->version == range.version &&
        partial->modified_ms == range.modified_ms && partial->etag == range.etag) {
      range.offset = std::min(partial->offset + partial->length, stored_bytes);
    }
    range.length = std::min(stored_bytes - range.offset, left_bytes);
    left_bytes -= range.length;
    ranges.push_back(range);
    if (range.offset + range.length == stored_bytes) continue;
    cursor_.partial = range;
    break;
  }
  continues_ = complete < compared.rows.size();
  if (!continues_) return ranges;
  compared.rows.resize(complete);
  compared.end = complete == 0 ? cursor_.start.after : metadata::point_after(compared.rows.back().version);
  return ranges;
}

/// Returns the problem, if there is one.
std::string Step::compare_hashes(const RangeHash& writer, const RangeHash& replica, const VersionRange& range) {
  using State = RangeHash::State;
  if (writer.state == State::unreadable) return "unreadable at the writer: " + writer.text;
  if (replica.state == State::unreadable) return "unreadable at the replica: " + replica.text;
  if (writer.state != State::hashed || replica.state != State::hashed) {
    ++result_.unhashed_versions;
    return {};
  }
  result_.hashed_bytes += range.length;
  if (writer.text == replica.text) return {};
  return fmt::format("differs in the bytes {} to {}", range.offset, range.offset + range.length - 1);
}

Task<> Step::compare_bytes(std::vector<VersionRange> ranges) {
  if (ranges.empty()) co_return Unit{};
  const HashRanges request{.bucket = cursor_.bucket, .ranges = std::move(ranges)};
  // `gather` runs the first task on io thread 0, which should not hash.
  const bool writer_first = writer_.id != self_.peer.id;
  std::vector<Task<RangeHashes>> tasks;
  tasks.push_back(ask(writer_first ? writer_ : replica_, request, kHashCall));
  tasks.push_back(ask(writer_first ? replica_ : writer_, request, kHashCall));
  const auto results = co_await gather(services_.runtime, std::move(tasks));
  for (const auto& result : results) {
    if (!result) co_return result.error();
    if (result->hashes.size() != request.ranges.size()) co_return client_error(Errc::bad_digest, "hashes are missing");
  }
  const RangeHashes &writer = *results[writer_first ? 0 : 1], &replica = *results[writer_first ? 1 : 0];
  for (std::size_t i = 0; i < request.ranges.size(); ++i) {
    const VersionRange& range = request.ranges[i];
    std::string problem = compare_hashes(writer.hashes[i], replica.hashes[i], range);
    if (problem.empty()) continue;
    result_.differences.push_back({Difference::Kind::version, range.key, range.version, std::move(problem)});
  }
  co_return Unit{};
}

Task<VerificationStep> Step::run(bool deep) {
  const auto pages = co_await read_pages();
  if (pages.code() == Errc::site_diverged) {
    result_.differences.push_back(
        {.kind = Difference::Kind::history, .problem = "the replica has changes that the writer does not have"});
    co_return std::move(result_);
  }
  if (!pages) co_return pages.error();

  if (!cursor_.start.settings_done) {
    ComparedSettings compared = compare_settings(*pages);
    cursor_.start = {.settings_done = !compared.end, .settings_after = compared.end.value_or("")};
    co_return VerificationStep{
        .settings = compared.rows, .differences = std::move(compared.differences), .cursor = format_cursor(cursor_)};
  }
  ComparedVersions compared = compare_versions(*pages);
  if (deep) CO_TRY(co_await compare_bytes(choose_ranges(compared)));
  result_.versions = compared.rows.size();
  for (auto& [version, problem] : compared.rows) {
    if (problem.empty()) continue;
    result_.differences.push_back({Difference::Kind::version, version.key, version.object.version, std::move(problem)});
  }
  result_.holes = pages->replica.holes;
  result_.holes.insert(result_.holes.end(), pages->writer.holes.begin(), pages->writer.holes.end());
  cursor_.start.after = compared.end;
  if (compared.end || continues_) result_.cursor = format_cursor(cursor_);
  co_return std::move(result_);
}

}  // namespace

Task<VerificationPlan> plan_verification(const Services& services, std::string bucket, std::string site) {
  CO_TRY_LET(const Membership membership, co_await require_membership(services.metadata));
  if (!site.empty() && membership.set.find(site) == nullptr) {
    co_return client_error(Errc::invalid_request, fmt::format("There is no site named {}.", site));
  }
  VerificationPlan plan;
  Writers writers;
  std::set<std::string> pending;
  CO_TRY_LET(const Summary own, co_await summarize(services, membership, true));
  add_writers(own, bucket, writers, pending);
  CO_TRY_LET(const std::vector<PeerSummary> summaries, co_await read_summaries(services, membership, true));
  for (const auto& [peer, summary] : summaries) {
    if (summary) {
      add_writers(*summary, bucket, writers, pending);
    } else if ((site.empty() || site == peer.name) && (bucket.empty() || peer.takes(bucket))) {
      const Error& failure = summary.error();
      plan.problems.push_back(fmt::format("cannot list the buckets of site {}: {}", peer.name,
                                          failure.message.empty() ? to_string(failure.code) : failure.message));
    }
  }
  for (const auto& [key, term] : writers) pending.erase(key.first);
  for (const std::string& name : pending) {
    plan.problems.push_back(fmt::format("the bucket {} has not begun to replicate", name));
  }
  add_replicas(membership, writers, site, plan);
  if (plan.replicas.empty() && plan.problems.empty() && !(bucket.empty() && site.empty())) {
    co_return client_error(Errc::invalid_request, "No replica matches the given bucket and site.");
  }
  co_return plan;
}

Task<VerificationStep> verify_step(const Services& services, std::string_view cursor, bool deep) {
  std::string bytes;
  Cursor decoded;
  if (!from_base64(cursor, bytes) || !decode_call(bytes, decoded)) {
    co_return client_error(Errc::invalid_argument, "The cursor is malformed.");
  }
  CO_TRY_LET(const Membership membership, co_await require_membership(services.metadata));
  if (membership.set.find(decoded.writer) == nullptr || membership.set.find(decoded.replica) == nullptr) {
    co_return client_error(Errc::site_conflict, "the writer or the replica is no longer in the set");
  }
  Step step(services, membership, std::move(decoded));
  co_return co_await step.run(deep);
}

}  // namespace firn::replication
