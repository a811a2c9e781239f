#include "firn/backup/file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "firn/base/synced_files.h"

namespace firn::backup {

struct File::Descriptor {
  Descriptor(int opened, std::string shown) : number(opened), name(std::move(shown)) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  /// Closing may wait for a network file system, or free a large file.
  ~Descriptor() {
    run_on_spare_thread([opened = number] { ::close(opened); });
  }

  const int number;
  const std::string name;
};

File::File(Runtime& runtime, int number, std::string name)
    : runtime_(&runtime), descriptor_(std::make_shared<Descriptor>(number, std::move(name))) {}

Task<File> File::open_with(Runtime& runtime, std::filesystem::path path, int flags) {
  const std::string name = path.string();
  return on_disk<File>(runtime, name, [&runtime, path = std::move(path), flags]() -> Result<File> {
    const int number = ::open(path.c_str(), flags | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (number < 0) return failed_file("cannot open", path, errno);
    return File(runtime, number, path.string());
  });
}

Task<File> File::open(Runtime& runtime, std::filesystem::path path) {
  return open_with(runtime, std::move(path), O_RDONLY);
}

Task<File> File::create(Runtime& runtime, std::filesystem::path path) {
  return open_with(runtime, std::move(path), O_RDWR | O_CREAT | O_EXCL);
}

Task<File> File::temporary(Runtime& runtime, std::filesystem::path directory) {
  const std::string name = directory.string();
  return on_disk<File>(runtime, name, [&runtime, directory = std::move(directory)]() -> Result<File> {
    std::string pattern = directory / "firn-XXXXXX";
    const int number = mkostemp(pattern.data(), O_CLOEXEC);
    if (number < 0) return failed_file("cannot create a temporary file in", directory, errno);
    unlink(pattern.c_str());
    return File(runtime, number, "a temporary file in " + directory.string());
  });
}

std::filesystem::path File::path() const { return "/proc/self/fd/" + std::to_string(descriptor_->number); }

Task<std::uint64_t> File::size() const {
  return on_disk<std::uint64_t>(*runtime_, descriptor_->name, [file = descriptor_]() -> Result<std::uint64_t> {
    struct stat facts = {};
    if (fstat(file->number, &facts) != 0) return failed_file("cannot read", file->name, errno);
    return static_cast<std::uint64_t>(facts.st_size);
  });
}

Task<std::string> File::read(std::uint64_t offset, std::size_t bytes) const {
  return on_disk<std::string>(
      *runtime_, descriptor_->name, [file = descriptor_, offset, bytes]() -> Result<std::string> {
        std::string text(bytes, '\0');
        std::size_t done = 0;
        while (done < bytes) {
          const ssize_t count =
              pread(file->number, text.data() + done, bytes - done, static_cast<off_t>(offset + done));
          if (count < 0 && errno == EINTR) continue;
          if (count < 0) return failed_file("cannot read", file->name, errno);
          if (count == 0) break;
          done += static_cast<std::size_t>(count);
        }
        text.resize(done);
        return text;
      });
}

Task<> File::write(std::uint64_t offset, std::string bytes) const {
  const auto text = std::make_shared<const std::string>(std::move(bytes));
  return on_disk<Unit>(*runtime_, descriptor_->name, [file = descriptor_, offset, text]() -> Result<> {
    for (std::size_t done = 0; done < text->size();) {
      const ssize_t count =
          pwrite(file->number, text->data() + done, text->size() - done, static_cast<off_t>(offset + done));
      if (count < 0 && errno == EINTR) continue;
      if (count <= 0) return failed_file("cannot write", file->name, count < 0 ? errno : EIO);
      done += static_cast<std::size_t>(count);
    }
    if (fdatasync(file->number) != 0) return failed_file("cannot sync", file->name, errno);
    posix_fadvise(file->number, static_cast<off_t>(offset), static_cast<off_t>(text->size()), POSIX_FADV_DONTNEED);
    return {};
  });
}

}  // namespace firn::backup
