#include "audit_spool.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <string_view>
#include <system_error>

#include "audit_buffer.h"
#include "firn/base/digest.h"
#include "firn/base/synced_files.h"
#include "firn/metadata/entry_value.h"

namespace firn::iceberg::system {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kSpoolPrefix = "firn.audit-";
constexpr std::size_t kSpoolDigestBytes = 32;
/// Well above a buffer and the files that wait for a commit.
constexpr std::size_t kSpoolBytesMax = 8 * AuditBuffer::kBytesMax;

}  // namespace

Result<> write_spool(std::span<const fs::path> drives, const AuditSpool& spool) {
  std::string bytes = metadata::encode_value(spool);
  bytes.insert(0, sha256(as_bytes(bytes)));
  Result<> written = error(Errc::io_error, "no drive is present");
  for (const fs::path& drive : drives) {
    // A file in an empty directory would keep it from becoming a drive.
    if (!is_present(drive / "firn.drive")) continue;
    const fs::path path = drive / (std::string(kSpoolPrefix) + spool.ledger.process);
    written = write_private_file(path, bytes);
    if (written) written = sync_folder(drive);
    // A second copy would repeat the rows.
    if (written || !remove_path(path)) break;
  }
  return written;
}

std::vector<fs::path> list_spools(std::span<const fs::path> drives) {
  std::vector<fs::path> paths;
  for (const fs::path& drive : drives) {
    std::error_code failure;
    for (fs::directory_iterator entry(drive, failure), end; !failure && entry != end; entry.increment(failure)) {
      if (entry->path().filename().string().starts_with(kSpoolPrefix)) paths.push_back(entry->path());
    }
  }
  return paths;
}

Result<AuditSpool> read_spool(const fs::path& path) {
  std::error_code failure;
  const std::uintmax_t size = fs::file_size(path, failure);
  std::string bytes(failure || size > kSpoolBytesMax ? 0 : size, '\0');
  if (!std::ifstream(path, std::ios::binary).read(bytes.data(), std::ssize(bytes))) {
    return failed_file("read", path, errno);
  }
  const std::string_view value = std::string_view(bytes).substr(std::min(bytes.size(), kSpoolDigestBytes));
  if (!bytes.starts_with(sha256(as_bytes(value)))) return error(Errc::corrupt, "its checksum is wrong");
  return metadata::decode_value<AuditSpool>(value);
}

}  // namespace firn::iceberg::system
