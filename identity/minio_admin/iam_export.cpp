#include "iam_export.h"

#include <zip.h>

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <memory>
#include <set>
#include <utility>

#include "call.h"
#include "firn/base/try.h"

namespace firn::minio_admin {
namespace {

/// An export has seven files.
constexpr zip_int64_t kFilesMax = 64;
/// For all files together. 10,000 service accounts with policies take about 10 MiB.
constexpr std::size_t kInflatedBytesMax = 32 << 20;
constexpr std::size_t kRecordsMax = 100'000;
constexpr std::size_t kRecordNameBytesMax = 1024;

using Archive = std::unique_ptr<zip_t, decltype(&zip_discard)>;

Result<Archive> open_archive(std::string_view zip) {
  zip_source_t* source = zip_source_buffer_create(zip.data(), zip.size(), 0, nullptr);
  Archive archive(source == nullptr ? nullptr : zip_open_from_source(source, ZIP_RDONLY, nullptr), zip_discard);
  if (archive != nullptr) return archive;
  zip_source_free(source);
  return invalid("The file is not a zip archive.");
}

/// Counts the bytes that come out, because the sizes in the archive may lie.
Result<std::string> inflate(zip_t* archive, zip_uint64_t index, std::size_t& budget_bytes) {
  zip_stat_t entry;
  // Other methods can ask for a dictionary of any size.
  const bool plain = zip_stat_index(archive, index, 0, &entry) == 0 &&
                     (entry.comp_method == ZIP_CM_STORE || entry.comp_method == ZIP_CM_DEFLATE);
  const std::unique_ptr<zip_file_t, decltype(&zip_fclose)> file(plain ? zip_fopen_index(archive, index, 0) : nullptr,
                                                                zip_fclose);
  if (file == nullptr) return invalid("It is damaged, encrypted or not compressed with deflate.");
  std::string text;
  std::array<char, 16 << 10> buffer{};
  for (;;) {
    const zip_int64_t count = zip_fread(file.get(), buffer.data(), buffer.size());
    if (count == 0) return text;
    if (count < 0) return invalid("It is damaged.");
    if (std::cmp_greater(count, budget_bytes)) return invalid("The archive inflates to more than 32 MiB.");
    budget_bytes -= static_cast<std::size_t>(count);
    text.append(buffer.data(), static_cast<std::size_t>(count));
  }
}

Result<bool> enabled_at(const json::object& record) {
  TRY_LET(const std::string status, text_at(record, "status"));
  if (status == "enabled" || status == "on") return true;
  if (status == "disabled" || status == "off") return false;
  return invalid("Its status is unknown.");
}

Result<> read_policy(const std::string& name, const json::object& record, IamExport& into) {
  const json::value* statements = record.if_contains("Statement");
  const bool empty = statements != nullptr && (statements->is_null() || *statements == json::array());
  into.policies[name] = empty ? "" : json::serialize(record);
  return Unit{};
}

Result<> read_user(const std::string& name, const json::object& record, IamExport& into) {
  TRY_LET(into.users[name].secret, text_at(record, "secretKey"));
  TRY_LET(into.users[name].enabled, enabled_at(record));
  return Unit{};
}

Result<> read_group(const std::string& name, const json::object& record, IamExport& into) {
  TRY_LET(into.groups[name].members, texts_at(record, "members"));
  TRY_LET(into.groups[name].enabled, enabled_at(record));
  return Unit{};
}

Result<> read_service_account(const std::string& name, const json::object& record, IamExport& into) {
  IamExport::ServiceAccount& account = into.service_accounts[name];
  identity::AccessKey& key = account.key;
  key.id = name;
  key.is_service_account = true;
  TRY_LET(account.parent, text_at(record, "parent"));
  TRY_LET(key.secret, text_at(record, "secretKey"));
  TRY_LET(key.name, text_at(record, "name"));
  TRY_LET(key.description, text_at(record, "description"));
  TRY_LET(key.active, enabled_at(record));
  TRY_LET(const auto policy, policy_at(record, "sessionPolicy"));
  TRY_LET(const auto expiry, expiry_at(record, "expiration"));
  key.policy = policy.value_or("");
  key.expires_ms = expiry.value_or(0);
  if (key.id.empty() || key.secret.empty()) return invalid("Its access key or secret key is missing.");
  if (const json::value* claims = record.if_contains("claims"); claims != nullptr && claims->is_object()) {
    account.is_of_ldap = claims->get_object().contains("ldapUser");
    account.is_of_openid = claims->get_object().contains("sub");
  }
  return Unit{};
}

template <IamExport::ByName<IamExport::Names> IamExport::* mappings>
Result<> read_mapping(const std::string& name, const json::object& record, IamExport& into) {
  TRY_LET(const std::string names, text_at(record, "policy"));
  if (std::ranges::count(names, ',') >= 1'000) return invalid("It names too many policies.");
  (into.*mappings)[name] = split_names(names);
  return Unit{};
}

struct File {
  std::string_view path;
  Result<> (*read)(const std::string& name, const json::object& record, IamExport& into);
};
constexpr std::string_view kUserMappings = "iam-assets/user_mappings.json";
constexpr auto kFiles = std::to_array<File>({
    {"iam-assets/policies.json", read_policy},
    {"iam-assets/users.json", read_user},
    {"iam-assets/groups.json", read_group},
    {"iam-assets/svcaccts.json", read_service_account},
    {kUserMappings, read_mapping<&IamExport::user_policies>},
    {"iam-assets/group_mappings.json", read_mapping<&IamExport::group_policies>},
    {"iam-assets/stsuser_mappings.json", read_mapping<&IamExport::sts_policies>},
});

Result<> read_file(const File& file, const Result<std::string>& text, IamExport& into) {
  if (!text) return text.error();
  TRY_LET(const json::object records, parse_object(*text));
  if (records.size() > kRecordsMax) return invalid("It has more than 100,000 records.");
  for (const auto& record : records) {
    const std::string name(record.key());
    if (name.size() > kRecordNameBytesMax) return invalid("It has a name of more than 1,024 bytes.");
    if (!record.value().is_object()) return invalid(name + ": Expected a JSON object.");
    if (auto read = file.read(name, record.value().get_object(), into); !read) {
      return invalid(name + ": " + read.error().message);
    }
  }
  return Unit{};
}

}  // namespace

Result<IamExport> read_export(std::string_view zip) {
  TRY_LET(const Archive archive, open_archive(zip));
  const zip_int64_t count = zip_get_num_entries(archive.get(), 0);
  if (count > kFilesMax) return invalid("The archive has too many files.");
  IamExport contents;
  std::set<std::string_view> seen;
  std::size_t budget_bytes = kInflatedBytesMax;
  for (zip_uint64_t index = 0; std::cmp_less(index, count); ++index) {
    const char* name = zip_get_name(archive.get(), index, ZIP_FL_ENC_GUESS);
    const std::string path = name == nullptr ? "" : name;
    const auto* file = std::ranges::find(kFiles, path, &File::path);
    if (file == kFiles.end()) {
      if (!path.ends_with('/')) contents.other_files.push_back(path);
      continue;
    }
    if (!seen.insert(file->path).second) return invalid("The archive has " + path + " twice.");
    if (auto read = read_file(*file, inflate(archive.get(), index, budget_bytes), contents); !read) {
      return invalid(path + ": " + read.error().message);
    }
  }
  if (seen.empty()) return invalid("The archive is not an export of 'mc admin cluster iam export'.");
  contents.has_user_mappings = seen.contains(kUserMappings);
  return contents;
}

}  // namespace firn::minio_admin
