#include "foreign_files.h"

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <functional>

#include "firn/iceberg/charged.h"
#include "firn/iceberg/other_formats.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/trash_layout.h"
#include "firn/objects/store.h"

namespace firn::iceberg::cleanup {
namespace {

/// Writers put the UUID near the start or the end of the file.
constexpr std::uint64_t kProbeBytes = 8 << 10;

bool states_uuid(std::string_view text, std::string_view uuid) {
  constexpr std::string_view kMember = "\"table-uuid\"";
  const std::size_t member = text.find(kMember);
  if (member == std::string_view::npos) return false;
  const std::size_t value = text.find_first_not_of(" \t\r\n:\"", member + kMember.size());
  return value != std::string_view::npos && boost::algorithm::iequals(text.substr(value, uuid.size()), uuid);
}

Task<bool> is_foreign(const TableJob& job, const TableScope& scope, const metadata::ListEntry& file) {
  if (file.key.starts_with(kTrashRoot)) co_return false;
  const std::string path = '/' + file.key.substr(scope.prefix.size());
  for (const OtherFormat& format : kOtherFormats) {
    if (path.find('/' + std::string(format.folder)) != std::string::npos) co_return true;
  }
  if (!path.ends_with(".metadata.json") && !path.ends_with(".metadata.json.gz")) co_return false;
  CO_TRY(co_await job.control.checkpoint());
  const Result<bool> foreign = co_await is_foreign_metadata(job, scope.uuid, file);
  if (foreign.code() == Errc::no_such_key) co_return false;
  co_return foreign;
}

Task<> search_page(const TableJob& job, const TableScope& scope, std::optional<std::string>& found,
                   metadata::ListPage page) {
  CO_TRY(co_await job.control.checkpoint());
  for (auto file = page.entries.begin(); !found && file != page.entries.end(); ++file) {
    CO_TRY_LET(const bool foreign, co_await is_foreign(job, scope, *file));
    if (foreign) found = file->key;
  }
  co_return Unit{};
}

}  // namespace

Task<bool> is_foreign_metadata(const TableJob& job, std::string_view uuid, const metadata::ListEntry& file) {
  ByteRange probe{0, kProbeBytes};
  for (int probes = file.size_bytes > kProbeBytes ? 2 : 1; probes > 0; --probes) {
    CO_TRY_LET(const std::string part, co_await read_object_part(job.store, job.bucket.id, file.key, probe));
    if (states_uuid(part, uuid)) co_return false;
    probe.offset = file.size_bytes - std::min(file.size_bytes, kProbeBytes);
  }
  if (file.size_bytes > kMetadataBytesMax) co_return true;
  CO_TRY_LET(const std::string bytes, co_await read_object(job.store, job.bucket.id, file.key, kMetadataBytesMax));
  const std::function<Result<bool>()> parse = [&]() -> Result<bool> {
    const auto document = parse_metadata_file(bytes);
    // Compressed metadata may be valid and only too large. Any other invalid file belongs to no table.
    if (!document) return bytes.starts_with("\x1f\x8b") || bytes.find("\"table-uuid\"") != std::string::npos;
    const auto* stated = document->if_contains("table-uuid");
    if (stated && stated->is_string()) return !boost::algorithm::iequals(std::string_view(stated->get_string()), uuid);
    return document->contains("format-version");
  };
  co_return co_await run_charged(job, parse);
}

Task<std::optional<std::string>> find_foreign_file(const TableJob& job, const TableScope& scope) {
  std::optional<std::string> found;
  const metadata::ListQuery query{.bucket = job.bucket.id, .prefix = scope.prefix};
  const auto search = std::bind_front(search_page, std::cref(job), std::cref(scope), std::ref(found));
  CO_TRY(co_await for_each_page(job.store, query, search));
  co_return found;
}

}  // namespace firn::iceberg::cleanup
