#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/model.h"
#include "firn/policy/policy.h"
#include "s3/request.h"

namespace firn::gateway {

/// How a request arrived and was signed.
struct Arrival {
  enum class Signed : std::uint8_t { no, in_header, in_query, in_form };
  Signed signature = Signed::no;
  bool is_version_2 = false;
  UnixMs signed_ms = 0;          ///< 0 if the signature has no time.
  bool secure = false;           ///< By TLS, to this server or to a trusted proxy.
  std::string_view tls_version;  ///< "1.3". Empty without TLS, and behind a proxy.
  const Fields* head = nullptr;  ///< The headers as sent. PostObject replaces those of the request with its fields.
  bool is_console = false;
};

/// One action on one resource.
struct Need {
  std::string_view action;
  Resource resource;
  std::optional<metadata::VersionId> version = {};
  /// The action is on the object that the request creates, so the tags and the ACL of an existing one do not count.
  bool on_new_object = false;
  std::string_view minio_action = {};  ///< As in policy::Question. Has static storage.
};

/// AWS's global and S3 condition keys for one Need, except those of the principal.
///
/// Each key has one fixed source. A header or a parameter is a key only for the operations that act on it, so a client
/// cannot meet a condition with a value that has no effect.
class ConditionKeys final : public policy::Context {
 public:
  /// All must outlive this. `late` has the keys of the request's document or multipart upload, or is null until they
  /// are known.
  ConditionKeys(const Request& request, const Arrival& arrival, const Need& need, const TextPairs* late,
                std::string_view resource_account)
      : request_(request), arrival_(arrival), need_(need), late_(late), resource_account_(resource_account) {}

  void find(std::string_view key, std::vector<std::string>& values) const override;
  void find_any_case(std::string_view key, std::vector<std::string>& values) const override;
  /// Every key that has a value, for the external authoriser.
  metadata::NameValues all() const;

  /// A statement read the tags of the object.
  bool read_object() const { return read_object_; }
  /// A statement read a late key before those were known.
  bool missed_late_key() const { return missed_late_key_; }

 private:
  void find_in(std::string_view key, std::vector<std::string>& values, bool any_case) const;
  std::optional<std::string> global_value(std::string_view key) const;
  std::optional<std::string> signature_value(std::string_view key) const;

  const Request& request_;
  const Arrival& arrival_;
  const Need& need_;
  const TextPairs* late_;
  std::string_view resource_account_;
  mutable bool read_object_ = false;
  mutable bool missed_late_key_ = false;
};

/// Whether the operation adds to a multipart upload, whose settings are then its late keys.
bool continues_upload(const Operation& operation);
/// Whether the operation's headers describe a new object.
bool creates_object(const Operation& operation);

void add_tag_keys(TextPairs& keys, const metadata::NameValues& tags);
void add_retention_keys(TextPairs& keys, const metadata::Retention& retention, UnixMs now);
/// The keys that the headers of CreateMultipartUpload had, as far as the upload records them.
TextPairs upload_keys(const metadata::Attributes& attributes, UnixMs now);

}  // namespace firn::gateway
