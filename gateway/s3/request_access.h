#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "auth/request_credentials.h"
#include "firn/base/trace.h"
#include "firn/gateway/audit.h"
#include "firn/gateway/bucket_access.h"
#include "firn/gateway/server.h"
#include "firn/identity/decision.h"
#include "firn/objects/quota_ledger.h"
#include "s3/condition_keys.h"

namespace firn::gateway {

/// Decides the actions of one request by its principal's policies, the access settings of the buckets that it names,
/// and the external authoriser. A connection reuses one instance for all its requests.
///
/// A decision starts from the request's head. Only if a statement reads the object's tags, or ACLs are on, is the
/// object looked up. That decision is then repeated on the record that the handler uses (`recheck`).
///
/// Threads: the request's coroutine; `check_policies` also on another thread while the coroutine waits for it.
class RequestAccess final : public Access {
 public:
  /// A bucket as this request saw it.
  struct KnownBucket {
    std::string name;
    Result<metadata::Bucket> found = Errc::no_such_bucket;
    objects::BucketSettingsPtr settings = {};
    const BucketAccess* access = nullptr;  ///< Null if the bucket does not exist.
    std::optional<Error> failure = {};     ///< The bucket or its settings cannot be read, so nothing is allowed on it.
  };

  /// Both must outlive this.
  RequestAccess(const Request& request, const RootCredentialSource& root) : request_(request), credentials_(root) {}

  /// Before each request, and after it to release its memory.
  void reset(const Security& security);
  /// The request's first decisions become children of this span.
  void set_trace(trace::Context context) {
    trace_ = std::move(context);
    traced_decisions_ = 0;
  }
  const Security& security() const { return security_; }
  RequestCredentials& credentials() { return credentials_; }
  Arrival& arrival() { return arrival_; }

  /// The token from the read barrier of the request's bucket lookup.
  metadata::ReadToken& read_token() { return read_token_; }
  /// Records the result of `find_bucket`, which is also the directory's barrier.
  KnownBucket& note_bucket(std::string_view name, Result<metadata::Bucket> found);
  /// Null unless the bucket has been noted and its settings are loaded or cached.
  const KnownBucket* known_bucket(std::string_view name);
  /// Looks the bucket and its settings up, once for each request.
  boost::asio::awaitable<const KnownBucket*> load_bucket(std::string_view name);
  /// The same as `known_bucket`, without loading cached settings.
  const KnownBucket* loaded_bucket(std::string_view name) const;

  Task<> check(std::string_view action, Resource resource) override;
  Result<> check_policies(std::string_view action, const Resource& resource) const override;
  void note_target(std::string_view name, std::string_view value) override;

  /// The decision, if it needs no read and no external authoriser. Otherwise the caller awaits `require`.
  std::optional<Result<>> decide_now(const Need& need);
  Task<> require(Need need);
  /// Repeats the decisions on that key that depended on its object.
  Result<> recheck(std::string_view bucket, std::string_view key, const metadata::Object& object);
  bool depends_on_object(std::string_view bucket, std::string_view key) const;
  /// For a request on many keys, once none of those so far will be checked again.
  void forget_objects() { rechecks_.clear(); }
  /// As `check_policies`, and recorded for the audit log.
  Result<> require_by_policies(const Need& need);

  /// Whether a statement reads a key of the request's document or upload before `set_late_keys`.
  bool needs_late_keys(const Need& need) const;
  void set_late_keys(TextPairs keys) { late_keys_ = std::move(keys); }
  /// The operation's own action waits for the keys of its document.
  bool is_deferred() const { return deferred_; }
  void set_deferred(bool deferred) { deferred_ = deferred; }

  /// Only firn:folder allows the request. A listing then covers just the folder that its prefix names without a final
  /// slash, and a PUT only creates a missing folder marker.
  bool is_limited_to_folder() const { return limited_to_folder_; }
  void limit_to_folder() { limited_to_folder_ = true; }

  /// Whether any action has been decided.
  bool has_decided() const { return decided_; }
  /// Whether the latest denial came from a Deny statement.
  bool was_denied_explicitly() const { return denied_explicitly_; }
  /// The reason and the dialect of the latest decision.
  const identity::Decision& last_decision() const { return last_; }
  /// The request's share of a bucket's quota.
  std::optional<objects::QuotaLedger::Reservation>& quota() { return quota_; }
  /// Empty unless there is an audit sink.
  const TextPairs& targets() const { return targets_; }
  std::span<const AuditCheck> checks() const { return checks_; }
  std::size_t checks_omitted() const { return checks_omitted_; }

 private:
  struct Evaluation {
    identity::Decision decision;
    bool depends_on_object = false;
    bool missed_late_key = false;
  };
  struct Recheck {
    std::string action, bucket, key;
    std::optional<metadata::VersionId> version;
    std::string_view minio_action;
  };

  bool is_server_root() const;
  /// The caller has vended credentials, and their table is not looked up yet. It is denied until then.
  bool table_is_unknown() const;
  Task<> load_table(const identity::TableScope& scope);
  bool asks_external(const Need& need) const;
  std::string_view bucket_of(const Need& need) const;
  KnownBucket* find_noted(std::string_view name);
  Result<Evaluation> evaluate(const Need& need) const;
  Evaluation evaluate_on(const Need& need, const BucketAccess* bucket) const;
  Evaluation evaluate_policies(const Need& need, const BucketAccess* bucket) const;
  Task<> decide(Need need);
  Task<> decide_traced(Need need);
  trace::Span begin_span(const Need& need);
  Result<identity::Decision> decide_without_reading(const Need& need) const;
  Task<> ask_external(const Need& need);
  Result<> conclude(const Need& need, const identity::Decision& decision);
  void note(const Need& need, AuditCheck check);

  const Request& request_;
  RequestCredentials credentials_;
  Security security_;
  Arrival arrival_;
  trace::Context trace_;
  unsigned traced_decisions_ = 0;
  metadata::ReadToken read_token_;
  KnownBucket first_bucket_;  // Most requests name one bucket, which then needs no allocation.
  bool has_first_bucket_ = false;
  std::map<std::string, KnownBucket, std::less<>> other_buckets_;
  std::vector<Recheck> rechecks_;
  std::optional<TextPairs> late_keys_;
  mutable policy::Budget budget_;
  std::optional<identity::Target::Table> table_;
  std::optional<objects::QuotaLedger::Reservation> quota_;
  bool limited_to_folder_ = false;
  identity::Decision last_;
  TextPairs targets_;
  std::vector<AuditCheck> checks_;
  std::size_t checks_bytes_ = 0;
  std::size_t checks_omitted_ = 0;
  bool deferred_ = false;
  bool decided_ = false;
  bool denied_explicitly_ = false;
};

}  // namespace firn::gateway
