#include "core.h"

#include <algorithm>
#include <boost/asio/redirect_error.hpp>

#include "firn/base/assert.h"

namespace firn::volume {

namespace {

/// How long sets with a full drive come last. A drive that stays full is among the avoided ones by then.
constexpr std::chrono::seconds kFullDriveRest{15};
/// Readers that find the read budget used up go on in pieces of 64 KiB: at k = 4, sixty-four of them go around a drive
/// at once, each for some milliseconds.
constexpr std::uint64_t kDetourBytesMax = 16ULL << 20;

}  // namespace

Core::Core(Runtime& runtime, Client::Options options, Client::Events events)
    : options_(options),
      events_(std::move(events)),
      admission_(std::make_shared<Admission>(runtime, options.admission_bytes_max)),
      read_budget_(std::make_shared<Admission>(runtime, options.read_bytes_max)),
      detour_budget_(std::make_shared<Admission>(runtime, kDetourBytesMax)),
      newest_(std::make_shared<const View>(std::make_shared<const ClusterMap>(),
                                           std::vector<std::shared_ptr<DriveService>>{})) {
  for (std::size_t i = 0; i < runtime.io_threads(); ++i) threads_.push_back(std::make_unique<Thread>(runtime.io(i)));
}

void Core::connect(DriveIndex drive, std::shared_ptr<DriveService> service) {
  const std::lock_guard lock(mutex_);
  auto services = newest_->services();
  if (drive.value >= services.size()) services.resize(drive.value + 1U);
  services[drive.value] = std::move(service);
  replace_view(std::make_shared<const View>(newest_->shared_map(), std::move(services), newest_->avoided()));
}

void Core::install_map(std::shared_ptr<const ClusterMap> map) {
  {
    const std::lock_guard lock(mutex_);
    if (has_map_ && map->version <= newest_->map().version) return;
    has_map_ = true;
    replace_view(std::make_shared<const View>(std::move(map), newest_->services(), newest_->avoided()));
  }
  for (const auto& thread : threads_) {
    boost::asio::post(*thread->io, [self = shared_from_this(), &waiters = thread->map_waiters] {
      for (boost::asio::steady_timer* waiter : waiters) waiter->cancel();
    });
  }
}

void Core::avoid(std::set<DriveIndex> drives) {
  const std::lock_guard lock(mutex_);
  if (drives == newest_->avoided()) return;
  replace_view(std::make_shared<const View>(newest_->shared_map(), newest_->services(), std::move(drives)));
}

void Core::replace_view(std::shared_ptr<const View> view) {
  newest_ = std::move(view);
  generation_.fetch_add(1, std::memory_order_release);
}

std::shared_ptr<const ClusterMap> Core::map() const {
  const std::lock_guard lock(mutex_);
  return newest_->shared_map();
}

Core::Thread& Core::here() {
  const std::size_t index = Runtime::current();
  FIRN_ASSERT(index < threads_.size());
  return *threads_[index];
}

const std::shared_ptr<const View>& Core::view() {
  Thread& thread = here();
  if (thread.generation != generation_.load(std::memory_order_acquire)) {
    const std::lock_guard lock(mutex_);
    // A copy with a reference count of its own: counting on one shared by all threads would make them contend.
    thread.view = std::make_shared<const View>(newest_->shared_map(), newest_->services(), newest_->avoided());
    thread.generation = generation_.load(std::memory_order_relaxed);
  }
  return thread.view;
}

boost::asio::awaitable<bool> Core::wait_for_map(std::uint64_t version, SteadyTime deadline) {
  Thread& thread = here();
  struct Waiting {  // Leaves the list however the coroutine ends.
    Thread& thread;
    boost::asio::steady_timer timer;
    std::list<boost::asio::steady_timer*>::iterator place;
    ~Waiting() { thread.map_waiters.erase(place); }
  } waiting{thread, boost::asio::steady_timer(*thread.io, deadline),
            thread.map_waiters.insert(thread.map_waiters.end(), nullptr)};
  *waiting.place = &waiting.timer;
  while (view()->map().version <= version) {
    boost::system::error_code woken;
    co_await waiting.timer.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, woken));
    if (!woken) co_return view()->map().version > version;
  }
  co_return true;
}

void Core::drive_failed(DriveIndex drive, const Error& failure) {
  if (silent_.load() || !events_.drive_failed || !view()->map().is_in(drive)) return;
  events_.drive_failed(drive, failure);
}

void Core::record_damaged(const DamagedRecord& record) {
  if (!silent_.load() && events_.record_damaged) events_.record_damaged(record);
}

const StripeSet* Core::choose_set(const View& view) {
  const auto& sets = view.writable_sets();
  if (sets.empty()) return nullptr;
  const std::size_t turn = here().turn++;
  if (const StripeSet* set = find_room(view, turn)) return set;
  return sets[turn % sets.size()];  // Only a write shows whether there is space again.
}

const StripeSet* Core::find_room(const View& view, std::size_t turn) {
  const auto& sets = view.writable_sets();
  const auto full = full_drives();
  const auto is_full = [&full](DriveIndex drive) { return std::ranges::find(full, drive) != full.end(); };
  const auto first_with_room = [&](std::size_t from, std::size_t count) -> const StripeSet* {
    for (std::size_t i = 0; i < count; ++i) {
      const StripeSet* set = sets[from + (turn + i) % count];
      if (std::ranges::none_of(set->members, is_full)) return set;
    }
    return nullptr;
  };
  const std::size_t whole = view.whole_sets();
  if (const StripeSet* set = first_with_room(0, whole)) return set;
  return first_with_room(whole, sets.size() - whole);
}

std::vector<DriveIndex> Core::full_drives() {
  const auto now = std::chrono::steady_clock::now();
  if (now >= none_is_full_from_.load(std::memory_order_relaxed)) return {};
  const std::lock_guard lock(mutex_);
  std::erase_if(full_drives_, [now](const auto& entry) { return entry.until <= now; });
  std::vector<DriveIndex> full;
  for (const FullDrive& entry : full_drives_) full.push_back(entry.drive);
  return full;
}

bool Core::drive_is_full(DriveIndex drive) {
  const auto now = std::chrono::steady_clock::now();
  FullDrive noted{.drive = drive, .since = now, .until = now + kFullDriveRest};
  {
    const std::lock_guard lock(mutex_);
    const auto before = std::ranges::find(full_drives_, drive, &FullDrive::drive);
    if (before != full_drives_.end()) {
      if (before->until > now) noted.since = before->since;
      full_drives_.erase(before);
    }
    full_drives_.push_back(noted);
    none_is_full_from_.store(noted.until, std::memory_order_relaxed);
  }
  const bool will_be_closed = !view()->avoided().contains(drive) && now < noted.since + options_.closing_wait;
  return will_be_closed || find_room(*view(), 0) != nullptr;
}

}  // namespace firn::volume
