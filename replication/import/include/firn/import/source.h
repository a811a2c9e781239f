#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/import/responses.h"
#include "firn/import/session.h"
#include "firn/outbound/s3_client.h"

namespace firn::importing {

struct SourceBucket {
  std::string name;    ///< Empty: for the list of buckets.
  std::string region;  ///< For signatures.
  bool lists_versions = false;
  std::size_t page_entries = 0;  ///< 0: the store's default.
};

/// The versions of one key. A long history is not held in memory: only the ids that end its sections are.
struct History {
  std::string key;
  std::vector<std::string> section_ends = {};  ///< Newest first.
  std::vector<SourceVersion> oldest = {};      ///< The versions after the last section, newest first.

  bool empty() const { return section_ends.empty() && oldest.empty(); }
};

/// Reads one bucket of the source.
///
/// Errors: those of outbound::S3Client. Threads: the io thread that has created it.
class Source {
 public:
  using Fields = outbound::S3Client::Fields;

  Source(Session& session, SourceBucket bucket);

  Task<std::vector<std::string>> bucket_names();
  /// Whether the store lists its buckets at the moment.
  Task<bool> responds();
  /// A subresource of the bucket. Nothing if it is not set, or if the store does not have it.
  Task<std::optional<std::string>> document(std::string subresource);
  /// Requests these subresources together, for the next call of `document` for each.
  Task<> prefetch(std::vector<std::string> subresources);
  /// One page. `marker_is_key` is the previous page's Listing::next_is_key.
  Task<Listing> list(const std::string& prefix, const outbound::S3Marker& marker, bool marker_is_key);
  /// Lists a section of a history again, newest first. Errc::source_changed.
  Task<std::vector<SourceVersion>> section(const History& history, std::size_t index);
  /// Succeeds if the store responds to a listing.
  Task<> ping();

  /// False only if the store says that the version does not exist. Errc::unreadable_source.
  Task<bool> has(const std::string& key, const SourceVersion& version);
  /// GetObject of the listed bytes. Errc::source_changed if the version is gone or has other bytes now;
  /// unreadable_source if the store does not serve it, as with SSE-C or an archive.
  Task<std::unique_ptr<outbound::Download>> get(const std::string& key, const SourceVersion& version, Fields query,
                                                Fields headers);
  /// HeadObject, with the errors of `get`.
  Task<outbound::Response> head(const std::string& key, const SourceVersion& version, Fields query);
  Task<metadata::NameValues> tags(const std::string& key, const SourceVersion& version);

  /// Whether the store is MinIO, or a Firn whose bucket has that dialect.
  Task<bool> has_minio_dialect();
  /// By the responses to `has_minio_dialect` and `document`.
  bool is_minio() const { return is_minio_; }
  /// The store rejected the latest `document` as one that it does not know. Google Cloud Storage does.
  bool was_unserved() const { return was_unserved_; }
  bool lists_versions() const { return bucket_.lists_versions; }
  Error invalid_response(std::string_view reason) const { return client_->invalid_response(reason); }

 private:
  outbound::Request sign(std::string method, const std::string& key, const SourceVersion& version, Fields query,
                         Fields headers) const;
  Task<> fetch_document(std::string subresource);
  Task<outbound::Response> read_error(outbound::Download& download) const;
  Error rejection(const outbound::Response& response) const;
  Error read_failure(const outbound::Response& response) const;

  Session& session_;
  const SourceBucket bucket_;
  const std::shared_ptr<outbound::S3Client> client_;
  std::map<std::string, outbound::Response> documents_;
  bool is_minio_ = false;
  bool was_unserved_ = false;
};

/// Yields the keys of a listing, one at a time and in the store's order. Memory: three pages.
class Histories {
 public:
  Histories(Source& source, std::string prefix) : source_(source), prefix_(std::move(prefix)) {}

  /// Nothing at the end. It can be repeated after an error.
  Task<std::optional<History>> next();

 private:
  void add(Listing listing);

  Source& source_;
  const std::string prefix_;
  std::optional<outbound::S3Marker> marker_ = outbound::S3Marker{};
  bool marker_is_key_ = false;
  std::deque<History> ready_;
  std::optional<History> open_;  ///< May continue in the next page.
  std::size_t open_pages_ = 0;
};

}  // namespace firn::importing
