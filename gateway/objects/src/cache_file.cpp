#include "firn/objects/cache_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <forward_list>

namespace firn::objects {
namespace {

struct Registration {
  std::uintptr_t begin = 0;
  std::size_t size_bytes = 0;
  int descriptor = -1;
};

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

/// ftruncate beyond the limit raises SIGXFSZ.
bool is_allowed_file_size(std::size_t size_bytes) {
  rlimit limit{};
  return getrlimit(RLIMIT_FSIZE, &limit) == 0 && size_bytes <= limit.rlim_cur;
}

}  // namespace

std::unique_ptr<CacheFile> CacheFile::create(std::size_t slot_bytes, std::size_t slots) {
  std::size_t size_bytes = 0;
  if (slots == 0 || __builtin_mul_overflow(slot_bytes, slots, &size_bytes)) return nullptr;
  if (!is_allowed_file_size(size_bytes)) return nullptr;
  const int descriptor = memfd_create("firn-body-cache", MFD_CLOEXEC);
  if (descriptor < 0) return nullptr;
  void* memory = MAP_FAILED;
  if (ftruncate(descriptor, static_cast<off_t>(size_bytes)) == 0) {
    memory = mmap(nullptr, size_bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_NORESERVE, descriptor, 0);
  }
  if (memory == MAP_FAILED) {
    close(descriptor);
    return nullptr;
  }
  std::unique_ptr<CacheFile> file(new CacheFile(descriptor, {static_cast<std::byte*>(memory), size_bytes}, slot_bytes));
  // A hole in a huge page that a socket still refers to is zeroed in place. EINVAL: the kernel has no huge pages.
  if (madvise(memory, size_bytes, MADV_NOHUGEPAGE) != 0 && errno != EINVAL) return nullptr;
  if (fallocate(descriptor, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, kPageBytes) != 0) return nullptr;
  madvise(memory, size_bytes, MADV_DONTDUMP);
  file->registered_ = register_file({reinterpret_cast<std::uintptr_t>(memory), size_bytes, descriptor});
  return file;
}

CacheFile::CacheFile(int descriptor, MutableBytes mapping, std::size_t slot_bytes)
    : descriptor_(descriptor), mapping_(mapping), slot_bytes_(slot_bytes) {}

CacheFile::~CacheFile() {
  if (registered_) registered_file.store(nullptr);
  munmap(mapping_.data(), mapping_.size());
  close(descriptor_);
}

std::byte* CacheFile::take() {
  std::byte* slot = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (!released_.empty()) {
      slot = released_.back();
      released_.pop_back();
    } else if (never_used_ < mapping_.size()) {
      slot = mapping_.data() + never_used_;
      never_used_ += slot_bytes_;
    }
  }
  // Saves a fault for each page, and reports a lack of memory without a signal. EINVAL: before Linux 5.14.
  if (slot == nullptr || madvise(slot, slot_bytes_, MADV_POPULATE_WRITE) == 0 || errno == EINVAL) return slot;
  release(slot);
  return nullptr;
}

void CacheFile::release(std::byte* slot) {
  const off_t offset = slot - mapping_.data();
  // A slot that keeps its pages is never used again.
  if (fallocate(descriptor_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, static_cast<off_t>(slot_bytes_)) !=
      0) {
    return;
  }
  const std::lock_guard lock(mutex_);
  released_.push_back(slot);
}

std::optional<FilePosition> position_in_cache_file(ByteView bytes) {
  const Registration* const file = registered_file.load(std::memory_order_acquire);
  if (file == nullptr) return std::nullopt;
  const std::uintptr_t offset = reinterpret_cast<std::uintptr_t>(bytes.data()) - file->begin;
  if (offset >= file->size_bytes) return std::nullopt;
  return FilePosition{file->descriptor, offset};
}

}  // namespace firn::objects
