#include "disk/uring_loop.h"

#include <sys/eventfd.h>

#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <system_error>

#include "firn/base/log.h"

namespace firn::volume {
namespace {

/// Enough for one core's requests in one turn of the loop. A full queue is just submitted early.
constexpr unsigned kSubmissionEntriesMax = 512;
/// Smaller rings take no fewer pages.
constexpr unsigned kSubmissionEntriesMin = 16;
/// Completions may pile up while a handler runs. More than fit the ring are kept by the kernel, at a cost.
constexpr unsigned kCompletionsPerEntry = 8;
constexpr unsigned kReapBatch = 64;
/// Kernel workers for requests that block: flushes and contended writes. One hung drive would occupy the default of
/// four per core. This limit takes several (kAppendsMax).
constexpr unsigned kKernelThreadsMax = 1024;

std::string describe(const char* what, int negative_errno) {
  return std::string(what) + ": " + std::generic_category().message(-negative_errno);
}

}  // namespace

Result<std::unique_ptr<UringLoop>> UringLoop::make(boost::asio::io_context& context, std::chrono::milliseconds patience,
                                                   unsigned entries) {
  std::unique_ptr<UringLoop> loop(new UringLoop(context, patience));
  if (auto opened = loop->open(entries); !opened) return std::move(opened).error();
  return loop;
}

unsigned UringLoop::entries_within(std::uint64_t locked_bytes_max, std::size_t rings) {
  const auto ring_bytes = [](std::uint64_t entries) {
    return round_up_to_page(entries * sizeof(io_uring_sqe)) + entries * kCompletionsPerEntry * sizeof(io_uring_cqe) +
           kPageBytes;
  };
  unsigned entries = kSubmissionEntriesMax;
  // Half of the limit, because all processes of the user share it.
  while (entries > kSubmissionEntriesMin && rings * ring_bytes(entries) > locked_bytes_max / 2) entries /= 2;
  return entries;
}

UringLoop::UringLoop(boost::asio::io_context& context, std::chrono::milliseconds patience)
    : context_(context), pending_(context, patience), events_(context) {}

UringLoop::~UringLoop() {
  if (opened_) io_uring_queue_exit(&ring_);
}

Result<> UringLoop::open(unsigned entries) {
  io_uring_params params{};
  params.cq_entries = entries * kCompletionsPerEntry;
  // With a single submitter, completions need not interrupt it. They run on request (Linux 6.1 and later), and a ring
  // flag shows that some are pending.
  params.flags =
      IORING_SETUP_CQSIZE | IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_TASKRUN_FLAG;
  int answer = io_uring_queue_init_params(entries, &ring_, &params);
  if (answer == -EINVAL) {
    params = {};
    params.cq_entries = entries * kCompletionsPerEntry;
    params.flags = IORING_SETUP_CQSIZE;
    answer = io_uring_queue_init_params(entries, &ring_, &params);
  }
  if (answer < 0) return error(Errc::io_error, describe("io_uring_setup", answer));
  opened_ = true;
  if (auto usable = check_features(); !usable) return usable;
  std::array<unsigned, 2> threads{kKernelThreadsMax, 0};                // The second are for sockets: as they are.
  answer = io_uring_register_iowq_max_workers(&ring_, threads.data());  // Linux 5.15 and later.
  if (answer < 0) return error(Errc::io_error, describe("io_uring_register_iowq_max_workers", answer));

  // Needs Linux 5.19. On older kernels, each request pins its own pages.
  if (io_uring_register_buffers_sparse(&ring_, Buffer::kRegions) != 0) regions_.fill(Pinning::refused);

  const int event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (event_fd < 0) return error(Errc::io_error, describe("eventfd", -errno));
  events_.assign(event_fd);
  answer = io_uring_register_eventfd(&ring_, event_fd);
  if (answer < 0) return error(Errc::io_error, describe("io_uring_register_eventfd", answer));
  io_uring_register_ring_fd(&ring_);  // Saves a file lookup per call. Fails harmlessly on older kernels.
  await_events();
  return {};
}

/// A seccomp filter may allow io_uring_setup and reject io_uring_enter, so this sends one request through the ring.
Result<> UringLoop::check_features() {
  if ((ring_.features & IORING_FEAT_NODROP) == 0) return error(Errc::io_error, "the kernel may drop completions");
  io_uring_prep_nop(io_uring_get_sqe(&ring_));
  int result = -EINTR;
  while (result == -EINTR) result = io_uring_submit_and_wait(&ring_, 1);
  io_uring_cqe* done = nullptr;
  if (result >= 0) result = io_uring_wait_cqe(&ring_, &done);
  if (result < 0) return error(Errc::io_error, describe("io_uring_enter", result));
  io_uring_cqe_seen(&ring_, done);
  return {};
}

std::optional<int> UringLoop::pinned_region(const std::byte* memory) {
  const auto region = Buffer::region_of(memory);
  if (!region) return std::nullopt;
  Pinning& pinning = regions_[*region];
  if (pinning == Pinning::untried) pinning = pin(*region) ? Pinning::pinned : Pinning::refused;
  return pinning == Pinning::pinned ? std::optional(static_cast<int>(*region)) : std::nullopt;
}

bool UringLoop::pin(std::size_t region) {
  const MutableBytes memory = Buffer::region(region);
  const iovec pages{memory.data(), memory.size()};
  const int answer = io_uring_register_buffers_update_tag(&ring_, static_cast<unsigned>(region), &pages, nullptr, 1);
  if (answer == 1) return true;
  // Mostly ENOMEM, the limit of locked memory: nothing is wrong but some CPU time.
  log::info("{}: using unregistered buffers, which costs slightly more CPU",
            describe("io_uring_register_buffers", answer));
  return false;
}

void UringLoop::prepare_read(io_uring_sqe* sqe, int file, MutableBytes into, std::uint64_t offset_bytes) {
  const auto bytes = static_cast<unsigned>(into.size());
  if (const auto region = pinned_region(into.data())) {
    io_uring_prep_read_fixed(sqe, file, into.data(), bytes, offset_bytes, *region);
  } else {
    io_uring_prep_read(sqe, file, into.data(), bytes, offset_bytes);
  }
}

void UringLoop::prepare_write(io_uring_sqe* sqe, int file, ByteView bytes, std::uint64_t offset_bytes) {
  const auto size = static_cast<unsigned>(bytes.size());
  if (const auto region = pinned_region(bytes.data())) {
    io_uring_prep_write_fixed(sqe, file, bytes.data(), size, offset_bytes, *region);
  } else {
    io_uring_prep_write(sqe, file, bytes.data(), size, offset_bytes);
  }
}

io_uring_sqe* UringLoop::next_entry() {
  io_uring_sqe* sqe = io_uring_get_sqe(&ring_);
  while (sqe == nullptr) {
    submit();
    sqe = io_uring_get_sqe(&ring_);
  }
  if (!submit_scheduled_) {
    submit_scheduled_ = true;
    boost::asio::post(context_, [this] {
      submit_scheduled_ = false;
      submit();
    });
  }
  return sqe;
}

void UringLoop::submit() {
  while (io_uring_sq_ready(&ring_) > 0) {
    const int answer = io_uring_submit(&ring_);
    if (answer == -EINTR) continue;
    if (answer == -EAGAIN || answer == -EBUSY || answer == -ENOMEM) {
      // The kernel is out of memory, or completions have piled up and must be drained first. Handlers must not run
      // inside a submitting caller, so this only makes room.
      io_uring_get_events(&ring_);
      continue;
    }
    if (answer < 0) {
      log::error("{}", describe("io_uring_submit", answer));
      FIRN_ASSERT(answer >= 0);
    }
  }
}

void UringLoop::await_events() {
  events_.async_read_some(boost::asio::buffer(&event_count_, sizeof event_count_),
                          [this](const boost::system::error_code& failure, std::size_t) {
                            if (failure == boost::asio::error::operation_aborted) return;
                            reap();
                            await_events();
                          });
}

/// Linux 7.3 defers completions while another is being queued behind them. No event signals these or any later ones.
/// The ring's flag does, but may be stale: only waiting for a completion shows whether there is one.
bool UringLoop::has_left_some() {
  if ((IO_URING_READ_ONCE(*ring_.sq.kflags) & IORING_SQ_TASKRUN) == 0) return false;
  io_uring_cqe* next = nullptr;
  __kernel_timespec no_time{};
  int answer = -EINTR;
  while (answer == -EINTR) answer = io_uring_wait_cqe_timeout(&ring_, &next, &no_time);
  return answer == 0;
}

void UringLoop::reap() {
  struct Answer {
    Request* request;
    std::int32_t result;
  };
  std::array<io_uring_cqe*, kReapBatch> entries;
  std::array<Answer, kReapBatch> answers;
  for (;;) {
    const unsigned count = io_uring_peek_batch_cqe(&ring_, entries.data(), kReapBatch);  // Has the kernel run some.
    if (count == 0 && !has_left_some()) return;
    for (unsigned i = 0; i < count; ++i) {
      answers[i] = {static_cast<Request*>(io_uring_cqe_get_data(entries[i])), entries[i]->res};
    }
    // Release the entries before resuming: a resumed coroutine queues its next request here.
    io_uring_cq_advance(&ring_, count);
    for (unsigned i = 0; i < count; ++i) pending_.complete(*answers[i].request, answers[i].result);
  }
}

UringLoop::Request& UringLoop::await_answer(DriveCalls& drive, Completion& waiter, io_uring_sqe& sqe) {
  if (drive.begin_request() >= kHandedOverMax) sqe.flags |= IOSQE_ASYNC;
  // Empty for a flush.
  const ByteView memory{reinterpret_cast<const std::byte*>(sqe.addr), sqe.len};  // NOLINT(performance-no-int-to-ptr)
  return pending_.add(drive, waiter, memory, sqe.opcode != IORING_OP_READ && sqe.opcode != IORING_OP_READ_FIXED);
}

}  // namespace firn::volume
