#include "transport/certificate_feed.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <mutex>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/steady_condition.h"

namespace firn::metadata::transport {
namespace {

constexpr std::chrono::seconds kPollInterval{1};

std::string path_of(int descriptor) { return "/proc/self/fd/" + std::to_string(descriptor); }

int new_memory_file() { return ::memfd_create("firn-peer-tls", MFD_CLOEXEC); }

/// Atomically points `descriptor` at a new memory file with these contents.
Result<> replace_contents(int descriptor, std::string_view contents) {
  const int file = new_memory_file();
  const bool replaced = file >= 0 &&
                        ::write(file, contents.data(), contents.size()) == static_cast<ssize_t>(contents.size()) &&
                        ::dup3(file, descriptor, O_CLOEXEC) >= 0;
  const int cause = errno;
  if (file >= 0) ::close(file);
  if (replaced) return {};
  return error(Errc::io_error,
               "cannot write the peer certificate to memory: " + std::generic_category().message(cause));
}

}  // namespace

CertificateFeed::CertificateFeed(const PeerTls& files)
    : paths_(files), reloader_("metadata connections", peer_tls_paths(files), [this](const TlsMaterial& material) {
        return publish(material);
      }) {}

Result<std::unique_ptr<CertificateFeed>> CertificateFeed::start(const PeerTls& files) {
  std::unique_ptr<CertificateFeed> feed(new CertificateFeed(files));
  feed->identity_descriptor_ = new_memory_file();
  feed->authorities_descriptor_ = new_memory_file();
  const std::string identity = path_of(feed->identity_descriptor_);
  if (feed->identity_descriptor_ < 0 || feed->authorities_descriptor_ < 0 || ::access(identity.c_str(), R_OK) != 0) {
    log::warn(
        "memfd_create or /proc is not available ({}): metadata connections read the TLS files unchecked, so these must "
        "be plain PEM with the node's certificate first",
        std::generic_category().message(errno));
    if (auto material = read_tls_files(peer_tls_paths(files)); !material) return std::move(material).error();
    return feed;
  }
  auto loaded = feed->reloader_.load(std::chrono::steady_clock::now(), TlsReloader::OutOfDate::warn);
  if (!loaded) return std::move(loaded).error();
  feed->paths_ = {
      .certificate_path = identity, .key_path = identity, .authority_path = path_of(feed->authorities_descriptor_)};
  feed->thread_ = std::jthread([self = feed.get()](const std::stop_token& stop) { self->poll_until(stop); });
  return feed;
}

Result<> CertificateFeed::publish(const TlsMaterial& material) {
  if (auto replaced = replace_contents(authorities_descriptor_, material.authorities); !replaced) return replaced;
  // One file for both, so that they change together. gRPC reads it twice, and retries if its time changed in between.
  return replace_contents(identity_descriptor_, material.key + material.chain);
}

void CertificateFeed::poll_until(const std::stop_token& stop) {
  std::mutex mutex;
  SteadyCondition stopped;
  const std::stop_callback wake(stop, [&] {
    const std::lock_guard held(mutex);
    stopped.notify_all();
  });
  std::unique_lock lock(mutex);
  while (!stopped.wait_at_most(lock, kPollInterval, [&stop] { return stop.stop_requested(); })) {
    reloader_.poll(std::chrono::steady_clock::now());
  }
}

}  // namespace firn::metadata::transport
