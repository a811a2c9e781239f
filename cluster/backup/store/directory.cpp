#include <system_error>
#include <utility>

#include "firn/base/synced_files.h"
#include "store/stores.h"

namespace firn::backup {
namespace {

namespace fs = std::filesystem;

Result<std::vector<StoredFile>> list_directory(const fs::path& directory) {
  std::vector<StoredFile> files;
  std::error_code failure;
  for (fs::directory_iterator at(directory, failure), end; !failure && at != end; at.increment(failure)) {
    std::string name = at->path().filename();
    if (!name.starts_with(kNamePrefix)) continue;
    std::error_code unreadable;
    const std::uintmax_t bytes = at->file_size(unreadable);
    if (unreadable == std::errc::no_such_file_or_directory || unreadable == std::errc::is_a_directory) continue;
    if (unreadable) return failed_file("cannot read", at->path(), unreadable.value());
    files.push_back({std::move(name), bytes});
  }
  if (failure) return failed_file("cannot list", directory, failure.value());
  return files;
}

class DirectoryStore final : public Store {
 public:
  DirectoryStore(Runtime& runtime, fs::path directory, std::function<bool()> stopping)
      : runtime_(runtime), directory_(std::move(directory)), stopping_(std::move(stopping)) {}

  Task<std::vector<StoredFile>> list() override {
    return on_disk<std::vector<StoredFile>>(runtime_, directory_,
                                            [directory = directory_] { return list_directory(directory); });
  }

  Task<> upload(std::string name, File from) override {
    CO_TRY_LET(const File into, co_await File::create(runtime_, directory_ / partial(name)));
    Result<> done = co_await copy(from, into);
    if (done) done = co_await publish(name);
    if (!done) co_await discard_upload(name);
    co_return done;
  }

  Task<> download(std::string name, File into) override {
    CO_TRY_LET(const File from, co_await File::open(runtime_, directory_ / name));
    co_return co_await copy(from, into);
  }

  Task<> touch(std::string name) override {
    return on_disk<Unit>(runtime_, directory_, [path = directory_ / name] { return make_file(path); });
  }

  Task<> remove(std::string name) override {
    return on_disk<Unit>(runtime_, directory_, [path = directory_ / name]() -> Result<> {
      std::error_code failure;
      fs::remove(path, failure);
      if (failure) return failed_file("cannot remove", path, failure.value());
      return sync_folder(path.parent_path());
    });
  }

  boost::asio::awaitable<void> discard_upload(std::string name) override {
    [[maybe_unused]] const Result<> removed = co_await remove(partial(name));
  }

 private:
  static std::string partial(const std::string& name) { return name + ".partial"; }

  Task<> copy(const File& from, const File& into) {
    for (std::uint64_t offset = 0; !stopping_(); offset += kPieceBytes) {
      CO_TRY_LET(std::string piece, co_await from.read(offset, kPieceBytes));
      if (piece.empty()) co_return Unit{};
      CO_TRY(co_await into.write(offset, std::move(piece)));
    }
    co_return Errc::cancelled;
  }

  Task<> publish(const std::string& name) {
    return on_disk<Unit>(runtime_, directory_, [directory = directory_, name]() -> Result<> {
      std::error_code failure;
      fs::rename(directory / partial(name), directory / name, failure);
      if (failure) return failed_file("cannot rename", directory / partial(name), failure.value());
      return sync_folder(directory);
    });
  }

  Runtime& runtime_;
  const fs::path directory_;
  const std::function<bool()> stopping_;
};

}  // namespace

std::unique_ptr<Store> open_directory(Runtime& runtime, const Location& location, std::function<bool()> stopping) {
  return std::make_unique<DirectoryStore>(runtime, location.directory, std::move(stopping));
}

}  // namespace firn::backup
