#include "firn/node/root_credential.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/synced_files.h"
#include "firn/base/try.h"
#include "firn/metadata/sealed.h"
#include "firn/node/offline/access.h"

namespace firn::server {
namespace {

using Credential = config::Config::Credential;
using metadata::kRootEntry;

/// As AWS's: twenty upper-case characters and forty mixed ones. Letters and digits alone survive every shell and URL;
/// forty of 62 are 238 bits.
constexpr std::string_view kUserAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
constexpr std::string_view kPasswordAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
constexpr std::size_t kUserChars = 20;
constexpr std::size_t kPasswordChars = 40;

constexpr std::string_view kVersionLine = "firn root 1\n";
constexpr std::string_view kSealedLine = "firn sealed root 1\n";

Task<std::string> stored_form(metadata::Client& metadata, Credential pair, bool seal) {
  if (!seal) co_return encode_root(pair);
  const Result<std::string> sealed = co_await metadata::seal_value(metadata, encode_root(pair));
  if (sealed.code() == Errc::feature_level_required) co_return encode_root(pair);
  if (!sealed) co_return sealed.error();
  co_return std::string(kSealedLine) + *sealed;
}

}  // namespace

std::string encode_root(const Credential& pair) {
  return std::string(kVersionLine) + pair.user + "\n" + pair.password + "\n";
}

Result<Credential> decode_root(std::string_view value) {
  if (!value.starts_with(kVersionLine)) return error(Errc::unsupported_version, "stored root credential");
  value.remove_prefix(kVersionLine.size());
  const auto first = value.find('\n');
  const auto second = first == std::string_view::npos ? first : value.find('\n', first + 1);
  if (second == std::string_view::npos || second + 1 != value.size() || first == 0) {
    return error(Errc::corrupt, "stored root credential");
  }
  return Credential{std::string(value.substr(0, first)), std::string(value.substr(first + 1, second - first - 1))};
}

Task<Credential> settle_root(metadata::Client& metadata, std::optional<Credential> given,
                             std::function<Result<>(const Credential&)> announce, bool seal) {
  const auto stored = co_await metadata.find_config(kRootEntry);
  if (!stored && stored.error().code != Errc::not_found) co_return stored.error();
  const bool is_sealed = stored && stored->starts_with(kSealedLine);
  Result<std::string> plain = stored;
  if (is_sealed) plain = co_await metadata::open_value(metadata, stored->substr(kSealedLine.size()));
  Credential pair;
  if (given) {
    pair = *given;
    if (plain && *plain != encode_root(pair))
      log::warn("the configured root credential replaces a different, stored one");
  } else if (stored) {
    if (!plain)
      co_return client_error(plain.error().code, "cannot open the stored root credential: " + plain.error().detail);
    CO_TRY_LET(pair, decode_root(*plain));
  } else {
    pair = {random_text(kUserAlphabet, kUserChars), random_text(kPasswordAlphabet, kPasswordChars)};
    CO_TRY(announce(pair));
  }
  if (plain && *plain == encode_root(pair) && is_sealed == seal) co_return pair;
  Result<std::string> value = co_await stored_form(metadata, pair, seal);
  if (value.code() == Errc::kms_unavailable && (given || stored)) {
    log::warn("cannot seal the root credential: {}", value.error().detail);
    if (!given) co_return pair;
    value = std::string();  // A different stored credential must not become valid again.
  }
  if (!value) co_return value.error();
  if (stored.value_or("") != *value) CO_TRY(co_await metadata.put_config(std::string(kRootEntry), *value));
  co_return pair;
}

Task<Credential> settle_node_root(metadata::Client& metadata, Credential given) {
  const auto stored = co_await metadata.find_config(kRootEntry);
  if (!stored && stored.error().code != Errc::not_found) co_return stored.error();
  if (stored) {
    CO_TRY(co_await metadata.put_config(std::string(kRootEntry), {}));
    log::info("removed the root credential that an earlier version had stored in the cluster's metadata");
  }
  co_return given;
}

std::uint32_t cluster_key_id(std::string_view cluster_key) {
  std::uint32_t id = 0;
  std::memcpy(&id, hmac_sha256(cluster_key, "firn cluster key id 1").data(), sizeof id);
  return id | 1U;
}

std::uint16_t root_digest(const Credential& pair, std::string_view cluster_key) {
  std::uint16_t digest = 0;
  std::memcpy(&digest, hmac_sha256(cluster_key, encode_root(pair)).data(), sizeof digest);
  return std::max<std::uint16_t>(digest, 1);
}

bool RootComparison::heard(NodeId node, std::uint16_t digest) {
  const std::lock_guard lock(mutex_);
  if (digest == 0 || digest == own_) {
    others_.erase(node);
    return false;
  }
  if (!others_.insert(node).second) return false;
  log::warn("node {} has a different root credential: each node accepts only its own", node.value);
  return true;
}

Result<> write_root_file(const std::filesystem::path& path, const Credential& pair) {
  // A file left by a start that was interrupted names a pair that was never stored.
  if (unlink(path.c_str()) != 0 && errno != ENOENT) return failed_file("cannot write", path, errno);
  TRY(write_private_file(path, root_file_text(pair)));
  return sync_folder(path.parent_path());
}

}  // namespace firn::server
