#include "firn/base/synced_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <string>
#include <system_error>

namespace firn {

namespace fs = std::filesystem;

bool is_present(const fs::path& path) {
  std::error_code ignored;
  return fs::exists(path, ignored);
}

Result<> replace_file(const std::filesystem::path& path, std::string_view bytes) {
  const std::filesystem::path staged = path.string() + ".tmp";
  if (unlink(staged.c_str()) != 0 && errno != ENOENT) return failed_file("cannot write", staged, errno);
  if (auto written = write_private_file(staged, bytes); !written) return written;
  if (std::rename(staged.c_str(), path.c_str()) != 0) return failed_file("cannot write", path, errno);
  return sync_folder(path.parent_path());
}

Result<> copy_file_synced(const std::filesystem::path& from, const std::filesystem::path& to) {
  if (auto made = write_private_file(to, {}); !made) return made;
  std::ifstream source(from, std::ios::binary);
  std::ofstream copy(to, std::ios::binary);
  if (!(copy << source.rdbuf()).flush()) return failed_file("cannot write", to, errno);
  const int descriptor = open(to.c_str(), O_RDONLY | O_CLOEXEC);
  const int failure = descriptor < 0 || fsync(descriptor) != 0 ? errno : 0;
  if (descriptor >= 0) close(descriptor);
  if (failure != 0) return failed_file("cannot sync", to, failure);
  return sync_folder(to.parent_path());
}

Result<std::string> read_small_file(const std::filesystem::path& path, std::size_t bytes_max) {
  std::error_code failure;
  const std::uintmax_t size = std::filesystem::file_size(path, failure);
  if (failure == std::errc::no_such_file_or_directory) return error(Errc::not_found, path.string());
  if (failure || size > bytes_max) return failed_file("cannot read", path, failure ? failure.value() : EFBIG);
  std::string bytes(size, '\0');
  std::ifstream file(path, std::ios::binary);
  if (!file.read(bytes.data(), static_cast<std::streamsize>(size))) return failed_file("cannot read", path, errno);
  return bytes;
}

Error failed_file(const char* doing, const fs::path& path, int code) {
  return client_error(Errc::io_error, std::string(doing) + " " + path.string() + ": " + std::strerror(code));
}

Result<> sync_folder(const fs::path& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return failed_file("open", path, errno);
  const int code = fsync(file) == 0 ? 0 : errno;
  close(file);
  return code == 0 ? Result<>() : Result<>(failed_file("sync", path, code));
}

Result<> make_file(const fs::path& path) {
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return failed_file("make", path, errno);
  close(file);
  return sync_folder(path.parent_path());
}

Result<> write_private_file(const fs::path& path, std::string_view bytes) {
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file < 0) return failed_file("cannot write", path, errno);
  int code = 0;
  while (code == 0 && !bytes.empty()) {
    const ssize_t written = write(file, bytes.data(), bytes.size());
    if (written >= 0) bytes.remove_prefix(static_cast<std::size_t>(written));
    if (written < 0 && errno != EINTR) code = errno;
  }
  if (code == 0 && fsync(file) != 0) code = errno;
  if (close(file) != 0 && code == 0) code = errno;
  if (code == 0) return {};
  unlink(path.c_str());
  return failed_file("cannot write", path, code);
}

Result<> remove_path(const fs::path& path) {
  if (!is_present(path)) return {};
  std::error_code code;
  fs::remove_all(path, code);
  if (code) return failed_file("remove", path, code.value());
  return sync_folder(path.parent_path());
}

}  // namespace firn
