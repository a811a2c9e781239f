#include "bundle_file.h"

#include <sys/stat.h>
#include <zip.h>

#include <algorithm>
#include <memory>

#include "firn/base/ascii.h"
#include "firn/base/synced_files.h"
#include "firn/base/try.h"

namespace firn::cli {
namespace {

constexpr mode_t kOwnerOnly = S_IRUSR | S_IWUSR;
constexpr std::string_view kRedacted = "[redacted]";

bool ends_with_web_scheme(std::string_view text) {
  const std::string last = lower_case(text.substr(text.size() - std::min<std::size_t>(text.size(), 5)));
  return last.ends_with("http") || last == "https";
}

/// `rest` follows "://".
std::string redact_rest(std::string_view rest) {
  // A password may contain a slash and a path an "@", so no part of such a URL is known to be the host.
  if (rest.find('@') != std::string_view::npos) return std::string(kRedacted);
  const std::size_t end = rest.find_first_of("/?#");
  if (end == std::string_view::npos || rest.substr(end) == "/") return std::string(rest);
  return std::string(rest.substr(0, end)) + "/" + std::string(kRedacted);
}

Result<std::string> zip_in_memory(const std::map<std::string, std::string>& files) {
  const Error failed = client_error(Errc::internal, "cannot compress the bundle");
  const std::unique_ptr<zip_source_t, decltype(&zip_source_free)> buffer(
      zip_source_buffer_create(nullptr, 0, 0, nullptr), zip_source_free);
  std::unique_ptr<zip_t, decltype(&zip_discard)> archive(
      buffer ? zip_open_from_source(buffer.get(), ZIP_TRUNCATE, nullptr) : nullptr, zip_discard);
  if (!archive) return failed;
  zip_source_keep(buffer.get());  // The archive took the first reference.
  for (const auto& [name, content] : files) {
    zip_source_t* const source = zip_source_buffer(archive.get(), content.data(), content.size(), 0);
    const zip_int64_t index = source == nullptr ? -1 : zip_file_add(archive.get(), name.c_str(), source, 0);
    if (index < 0) {
      zip_source_free(source);
      return failed;
    }
    zip_file_set_external_attributes(archive.get(), static_cast<zip_uint64_t>(index), 0, ZIP_OPSYS_UNIX,
                                     (S_IFREG | kOwnerOnly) << 16U);
  }
  zip_t* const closing = archive.release();
  if (zip_close(closing) != 0) {
    zip_discard(closing);
    return failed;
  }
  zip_stat_t facts;
  if (zip_source_stat(buffer.get(), &facts) != 0 || zip_source_open(buffer.get()) != 0) return failed;
  std::string bytes(facts.size, '\0');
  const zip_int64_t read = zip_source_read(buffer.get(), bytes.data(), bytes.size());
  zip_source_close(buffer.get());
  if (read != std::ssize(bytes)) return failed;
  return bytes;
}

}  // namespace

std::string redact_urls(std::string_view text) {
  constexpr std::string_view kSeparator = "://";
  std::string safe;
  for (std::size_t at = text.find(kSeparator); at != std::string_view::npos; at = text.find(kSeparator)) {
    const bool is_web = ends_with_web_scheme(text.substr(0, at));
    safe += text.substr(0, at + kSeparator.size());
    text.remove_prefix(at + kSeparator.size());
    if (!is_web) continue;
    const std::string_view rest = text.substr(0, text.find_first_of(" \n"));
    safe += redact_rest(rest);
    text.remove_prefix(rest.size());
  }
  return safe += text;
}

Result<std::uint64_t> write_private_zip(const std::string& path, const std::map<std::string, std::string>& files) {
  TRY_LET(const std::string bytes, zip_in_memory(files));
  TRY(write_private_file(path, bytes));
  return std::uint64_t{bytes.size()};
}

}  // namespace firn::cli
