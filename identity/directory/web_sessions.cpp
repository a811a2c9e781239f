#include "web_sessions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/identity/sessions.h"
#include "firn/metadata/entry_value.h"
#include "token.h"

namespace firn::identity {
namespace {

constexpr std::string_view kEndingPrefix = "s/ended/";
constexpr std::string_view kClientPrefix = "l/client/";

std::string digest_key(std::string_view prefix, std::string_view provider, std::string_view name) {
  constexpr std::size_t kKeyDigestBytes = 12;
  return std::string(prefix) + to_hex(hmac_sha256(provider, name).substr(0, kKeyDigestBytes));
}

/// By the ARN, so that an ending still rejects old tokens after the provider is removed and added again.
std::string ending_key(const OidcProvider& provider, std::string_view user) {
  return digest_key(kEndingPrefix, arn_of(provider), lower_case(user));
}

std::string first_value(const NameValues& pairs, std::string_view name) {
  const auto found = std::ranges::find(pairs, name, &NameValues::value_type::first);
  return found != pairs.end() ? found->second : std::string();
}

/// The origin of a user whose sessions were never ended.
WebOrigin origin_of_claims(const OidcProvider& provider, const NameValues& context, UnixMs begun_ms) {
  WebOrigin origin{.provider = provider.id, .client = first_value(context, "jwt:aud"), .begun_ms = begun_ms};
  const std::string subject = first_value(context, "jwt:sub");
  const std::string minio_name = "openid:" + subject + ":" + first_value(context, "jwt:iss");
  for (const std::string& name : {subject, first_value(context, "jwt:preferred_username"),
                                  first_value(context, "jwt:email"), to_url_base64(sha256(as_bytes(minio_name)))}) {
    if (!name.empty()) origin.endings.emplace_back(ending_key(provider, name), 0);
  }
  return origin;
}

/// One set of MinIO's variables, as the last node to start had it.
struct ConfiguredClient {
  UnixMs changed_ms = 0;
  std::string rights;  ///< Empty: the variables were removed.
};

std::optional<ConfiguredClient> configured_client(const Records& records, std::string_view key) {
  const auto* const stored = records.get<Bytes>(key);
  if (stored == nullptr) return std::nullopt;
  const std::string& text = stored->bytes;
  const std::size_t space = text.find(' ');
  return ConfiguredClient{parse_number<UnixMs>(text.substr(0, space)).value_or(0), text.substr(space + 1)};
}

/// When the variables of the origin's client last changed. 0 for a stored provider.
UnixMs client_change_time(const Records& records, const WebOrigin& origin) {
  const Record* const provider = records.find(record_key(RecordType::provider, origin.provider));
  if (provider == nullptr || !provider->is_built_in) return 0;
  const auto client = configured_client(records, digest_key(kClientPrefix, origin.provider, origin.client));
  return client ? client->changed_ms : 0;
}

}  // namespace

bool is_ending(std::string_view key) { return key.starts_with(kEndingPrefix); }

UnixMs ending_time(const Records& records, std::string_view key) {
  const auto* const stored = records.get<Bytes>(key);
  return stored != nullptr ? parse_number<UnixMs>(stored->bytes).value_or(0) : 0;
}

Result<> store_ending(Editor& editor, const std::string& key, UnixMs ended_ms) {
  return editor.apply(key, metadata::encode_value(Bytes{std::to_string(ended_ms)}));
}

Result<> Editor::end_sessions(const OidcProvider& provider, std::string_view user) {
  if (user.empty()) return client_error(Errc::validation_error, "The user's name is empty.");
  const std::string key = ending_key(provider, user);
  const UnixMs before = ending_time(records(), key);
  if (before == 0 && records().size() >= kRecordsMax) {
    return client_error(Errc::limit_exceeded, fmt::format("Cannot exceed the limit of {} records.", kRecordsMax));
  }
  // Sessions end when the value changes, whatever the clocks say.
  return store_ending(*this, key, now_ == before ? now_ + 1 : now_);
}

Result<WebOrigin> begin_web_origin(const Records& records, const WebIdentity& web, UnixMs now) {
  WebOrigin origin = origin_of_claims(web.provider, web.context, now);
  origin.begun_ms = std::max(now, client_change_time(records, origin));
  for (auto& [key, ended_ms] : origin.endings) {
    ended_ms = ending_time(records, key);
    if (ended_ms == 0 || web.issued_ms > ended_ms) continue;
    return client_error(Errc::access_denied,
                        "The user's sessions were ended. Sign in again, for a token with a later issue time (iat).");
  }
  return origin;
}

std::optional<WebOrigin> web_origin_of(const Records& records, const Session& session) {
  if (session.web) return session.web;
  const std::string arn = first_value(session.context, "aws:federatedprovider");
  if (session.subject != Subject::web_identity && arn.empty()) return std::nullopt;
  for (const OidcProvider* const provider : records.list<OidcProvider>(provider_index(session.account, {}))) {
    if (provider->id == session.id || arn_of(*provider) == arn) {
      return origin_of_claims(*provider, session.context, session.issued_ms);
    }
  }
  return WebOrigin{};  // It has ended with its provider.
}

bool has_ended(const Records& records, const WebOrigin& origin) {
  const auto* const provider = records.get<OidcProvider>(record_key(RecordType::provider, origin.provider));
  if (provider == nullptr || origin.begun_ms < client_change_time(records, origin)) return true;
  if (!origin.client.empty() && std::ranges::count(provider->client_ids, origin.client) == 0) return true;
  return std::ranges::any_of(origin.endings,
                             [&records](const auto& each) { return ending_time(records, each.first) != each.second; });
}

bool has_configured_clients(const Records& records) { return !records.list<Bytes>(kClientPrefix).empty(); }

Result<> record_configured_clients(Editor& editor, const std::vector<RecordPtr>& providers) {
  std::map<std::string, std::string> wanted;
  editor.records().scan(kClientPrefix, [&wanted](const Record& record) {
    wanted.emplace(record.key, "");
    return true;
  });
  for (const RecordPtr& record : providers) {
    const auto& provider = std::get<OidcProvider>(record->value);
    for (const std::string& id : provider.client_ids) {
      const OidcClient client = client_of(provider, id);
      wanted[digest_key(kClientPrefix, provider.id, id)] =
          fmt::format("{}={}", client.policy_claim, fmt::join(client.role_policies, ","));
    }
  }
  for (const auto& [key, rights] : wanted) {
    const std::optional<ConfiguredClient> old = configured_client(editor.records(), key);
    if (old && old->rights == rights) continue;
    // The first record ends nothing, so that sessions outlast an upgrade.
    const UnixMs changed_ms = old ? std::max(editor.now(), old->changed_ms + 1) : 0;
    TRY(editor.apply(key, metadata::encode_value(Bytes{fmt::format("{} {}", changed_ms, rights)})));
  }
  return {};
}

}  // namespace firn::identity
