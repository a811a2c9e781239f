#include "firn/objects/cache_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <forward_list>
#include <fstream>
#include <string>

namespace firn::objects {
namespace {

/// Each costs a descriptor.
constexpr std::size_t kCacheFilesMax = 8;
constexpr std::size_t kCacheFileBytesMin = std::size_t{1} << 30;

struct Registration {
  const std::byte* begin = nullptr;
  std::size_t file_bytes = 0;
  std::vector<int> descriptors;
};

std::optional<FilePosition> position_in(const std::byte* begin, std::size_t file_bytes,
                                        const std::vector<int>& descriptors, const std::byte* at) {
  const std::uintptr_t offset = reinterpret_cast<std::uintptr_t>(at) - reinterpret_cast<std::uintptr_t>(begin);
  if (offset >= file_bytes * descriptors.size()) return std::nullopt;
  return FilePosition{descriptors[offset / file_bytes], offset % file_bytes};
}

bool punch_hole(FilePosition at, std::size_t bytes) {
  constexpr int kMode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
  return fallocate(at.descriptor, kMode, static_cast<off_t>(at.offset), static_cast<off_t>(bytes)) == 0;
}

std::atomic<const Registration*> registered_file = nullptr;

/// Another thread may still be reading an earlier registration, so none is ever freed.
bool register_file(const Registration& file) {
  static std::mutex mutex;
  static std::forward_list<Registration> all;
  const std::lock_guard lock(mutex);
  if (registered_file.load() != nullptr) return false;
  registered_file.store(&all.emplace_front(file));
  return true;
}

/// A hole in a huge page that a socket still refers to is zeroed in place. Writes get such pages if the machine is set
/// up for that, whatever a mapping asks for.
bool writes_get_huge_pages() {
  const auto is_on = [](const std::filesystem::path& folder) {
    std::string modes;
    std::getline(std::ifstream(folder / "shmem_enabled"), modes);
    const auto has = [&modes](const char* mode) { return modes.find(mode) != std::string::npos; };
    return has("[always]") || has("[within_size]") || has("[force]");
  };
  const std::filesystem::path settings = "/sys/kernel/mm/transparent_hugepage";
  std::error_code ignored;
  return is_on(settings) || std::ranges::any_of(std::filesystem::directory_iterator(settings, ignored),
                                                [&is_on](const auto& size) { return is_on(size.path()); });
}

/// ftruncate beyond the limit raises SIGXFSZ.
bool is_allowed_file_size(std::size_t size_bytes) {
  rlimit limit{};
  return getrlimit(RLIMIT_FSIZE, &limit) == 0 && size_bytes <= limit.rlim_cur;
}

}  // namespace

std::unique_ptr<CacheFile> CacheFile::create(std::size_t slot_bytes, std::size_t slots) {
  if (slots == 0 || slots > SIZE_MAX / 2 / slot_bytes || writes_get_huge_pages()) return nullptr;
  std::unique_ptr<CacheFile> file(new CacheFile(slot_bytes, slots));
  if (!is_allowed_file_size(file->file_bytes_) || !file->map_files()) return nullptr;
  file->registered_ = register_file({file->mapping_, file->file_bytes_, file->descriptors_});
  return file;
}

CacheFile::CacheFile(std::size_t slot_bytes, std::size_t slots)
    : slot_bytes_(slot_bytes),
      slots_(slots),
      files_(std::clamp<std::size_t>(slot_bytes * slots / kCacheFileBytesMin, 1, kCacheFilesMax)),
      file_bytes_((slots + files_ - 1) / files_ * slot_bytes) {}

bool CacheFile::map_files() {
  void* const all = mmap(nullptr, files_ * file_bytes_, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (all == MAP_FAILED) return false;
  mapping_ = static_cast<std::byte*>(all);
  for (std::size_t i = 0; i < files_; ++i) {
    const int descriptor = memfd_create("firn-body-cache", MFD_CLOEXEC);
    if (descriptor < 0) return false;
    descriptors_.push_back(descriptor);
    if (ftruncate(descriptor, static_cast<off_t>(file_bytes_)) != 0 || !punch_hole({descriptor, 0}, kPageBytes)) {
      return false;
    }
    if (mmap(mapping_ + i * file_bytes_, file_bytes_, PROT_READ, MAP_SHARED | MAP_FIXED, descriptor, 0) == MAP_FAILED) {
      return false;
    }
  }
  madvise(all, files_ * file_bytes_, MADV_DONTDUMP);
  // Or khugepaged may merge the pages. EINVAL: the kernel has no huge pages.
  return madvise(all, files_ * file_bytes_, MADV_NOHUGEPAGE) == 0 || errno == EINVAL;
}

CacheFile::~CacheFile() {
  if (registered_) registered_file.store(nullptr);
  if (mapping_ != nullptr) munmap(mapping_, files_ * file_bytes_);
  for (const int descriptor : descriptors_) close(descriptor);
}

const std::byte* CacheFile::take() {
  const std::lock_guard lock(mutex_);
  if (!released_.empty()) {
    const std::byte* const slot = released_.back();
    released_.pop_back();
    return slot;
  }
  if (slots_used_ == slots_) return nullptr;
  const std::size_t number = slots_used_++;
  return mapping_ + number % files_ * file_bytes_ + number / files_ * slot_bytes_;
}

/// A write spares the zeroing of the pages and their page table entries, which doubled the cost of a copy to the
/// mapping.
bool CacheFile::write(const std::byte* position, ByteView bytes) {
  const FilePosition at = position_in(mapping_, file_bytes_, descriptors_, position).value();
  return pwrite(at.descriptor, bytes.data(), bytes.size(), static_cast<off_t>(at.offset)) == std::ssize(bytes);
}

void CacheFile::release(const std::byte* slot) {
  // A slot that keeps its pages is never used again.
  if (!punch_hole(position_in(mapping_, file_bytes_, descriptors_, slot).value(), slot_bytes_)) return;
  const std::lock_guard lock(mutex_);
  released_.push_back(slot);
}

std::optional<FilePosition> position_in_cache_file(ByteView bytes) {
  const Registration* const file = registered_file.load(std::memory_order_acquire);
  if (file == nullptr) return std::nullopt;
  return position_in(file->begin, file->file_bytes, file->descriptors, bytes.data());
}

}  // namespace firn::objects
