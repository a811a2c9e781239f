#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "fake_metadata.h"
#include "fake_volumes.h"
#include "firn/identity/external.h"
#include "firn/objects/store.h"
#include "s3/document_memory.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/operation.h"
#include "s3/request.h"

namespace firn::test {

using Headers = std::vector<std::pair<std::string, std::string>>;

/// An answer as a client sees it.
struct Answer {
  unsigned status = 0;
  Headers headers;
  std::string body;
  std::string operation;  ///< Name of the row that answered.
  bool may_take_long = false;

  /// A header's value; empty if absent.
  std::string header(std::string_view name) const;
  /// The text of the first element of that name, as it stands in the document; empty if there is none.
  std::string element(std::string_view name) const;
  /// The text of every element with that name.
  std::vector<std::string> elements(std::string_view name) const;
  std::string code() const { return element("Code"); }
};

/// Records every question as "action bucket/name", and denies those that `denies` selects.
struct RecordingAuthorizer final : identity::ExternalAuthorizer {
  Task<> confirm(identity::ExternalQuestion question) override {
    asked.push_back(question.action + ' ' + question.bucket + '/' + question.name);
    if (denies && denies(asked.back())) co_return Errc::access_denied;
    if (meanwhile) co_return co_await meanwhile(asked.back());
    co_return Unit{};
  }
  std::function<bool(const std::string&)> denies;
  std::function<Task<>(const std::string&)> meanwhile;  ///< Runs before an allowed request continues.
  std::vector<std::string> asked;
};

/// S3 without sockets: requests go through the operation table to the real handlers and store, over fake tiers.
struct S3Fixture : ::testing::Test {
  FakeMetadata metadata;
  FakeVolumes volumes;
  objects::Store store{metadata, volumes, {.gateway = Uuid{{7}}}};
  gateway::DocumentMemory documents;
  gateway::LifecycleCache lifecycle{std::chrono::hours(24)};
  RecordingAuthorizer authorizer;
  /// The sender of all requests: the root of the default account. Null: anonymous.
  identity::PrincipalPtr principal =
      std::make_shared<const identity::Principal>(identity::Principal{.subject = identity::Subject::account_root,
                                                                      .account = std::string(identity::kDefaultAccount),
                                                                      .canonical_id = "0123owner"});
  std::string region = "us-east-1";
  UnixMs received_ms = metadata.now_ms + 3'600'000;  ///< Later than the writes of any test.
  Headers trailers;                                  ///< Announced and sent with the next request.
  bool send_length = true;                           ///< For the next request.
  std::optional<std::uint64_t> stated_length;        ///< Overrides the body's length in the next request.
  std::string signed_sha256;                         ///< The raw hash for the next request.

  S3Fixture();

  /// `line` is "PUT /bucket/key?tagging": the path percent-decoded here as the session does it.
  Answer send(const std::string& line, const Headers& headers = {}, const std::string& body = {});
  /// A digest header that DeleteObjects wants.
  static Headers with_md5(const std::string& body);
  /// Performs a small multipart upload, and returns the response to its completion.
  Answer multipart(const std::string& path, const std::vector<std::string>& parts, const Headers& create_headers = {});
  std::string start_upload(const std::string& path, const Headers& headers = {});

  static std::string text_of(std::size_t bytes, unsigned seed = 1);
};

}  // namespace firn::test
