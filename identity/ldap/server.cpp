#include "firn/ldap/server.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <functional>
#include <iterator>
#include <set>
#include <span>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/guess_limit.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/ldap/names.h"
#include "firn/outbound/address_rule.h"
#include "searches.h"

namespace firn::ldap {
namespace {

namespace asio = boost::asio;
using std::chrono::seconds;
using std::chrono::steady_clock;

constexpr std::size_t kThreads = 4;
constexpr std::size_t kWaitingMax = 256;
/// A batch begins no further entry after this time, so each entry has nearly all of the batch's deadline.
constexpr seconds kBatchTime{3};
/// Both include the wait for a thread.
constexpr seconds kDeadline{10}, kBatchDeadline{60};
constexpr seconds kLogInterval{10};

template <class T>
using Work = std::function<Result<T>(Searches&)>;

Error invalid_option(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

Result<outbound::Origin> origin_of(const Options& options) {
  constexpr std::uint16_t kPlainPort = 389, kTlsPort = 636;
  const auto url = outbound::parse_url("http://" + options.address);
  if (!url || options.address.find('/') != std::string::npos) return invalid_option("write the server as HOST[:PORT]");
  outbound::Origin origin = url->origin;
  if (outbound::is_numeric_host(origin.host) && !outbound::is_allowed_address(origin.host)) {
    return invalid_option(std::string(outbound::kAddressRule));
  }
  const bool has_port = options.address.find(':') != std::string::npos && !options.address.ends_with(']');
  if (!has_port) origin.port = options.transport == Options::Transport::tls ? kTlsPort : kPlainPort;
  return origin;
}

Result<> normalise(std::vector<std::string>& bases) {
  for (std::string& base : bases) {
    std::optional<std::string> normal = normal_dn(base);
    if (!normal) return invalid_option("the base " + base + " is not a DN");
    base = *std::move(normal);
  }
  return {};
}

Result<> check_searches(Options& options) {
  if (options.user_bases.empty()) return invalid_option("the user base is missing");
  if (login_assertions(options.user_filter).empty() || options.user_filter.find("%d") != std::string::npos) {
    return invalid_option("the user filter must be like (uid=%s), and have no %d");
  }
  if (options.group_bases.empty() != options.group_filter.empty()) {
    return invalid_option("set both the group base and the group filter, or neither");
  }
  if (!options.group_filter.empty() && fill_filter(options.group_filter, {}, {}) == options.group_filter) {
    return invalid_option("the group filter must be like (member=%d) or (memberUid=%s)");
  }
  if (options.bind_dn.empty() && !options.bind_password.empty()) return invalid_option("the bind DN is missing");
  TRY(normalise(options.user_bases));
  return normalise(options.group_bases);
}

class PooledServer final : public Server {
 public:
  PooledServer(outbound::Origin origin, Options options) : origin_(std::move(origin)), options_(std::move(options)) {}
  PooledServer(const PooledServer&) = delete;
  PooledServer& operator=(const PooledServer&) = delete;
  ~PooledServer() override {
    stop();
    threads_.join();
  }

  Task<Person> authenticate(Password password, bool& is_known) override {
    const std::string typed = password.source_address + ' ' + lower_case(trimmed(password.login));
    if (!may_guess(typed, password.source_address)) co_return Errc::too_many_attempts;
    // Shared, because the thread may outlast this frame at a shutdown.
    const auto found = std::make_shared<std::atomic<bool>>(false);
    Work<Person> work = [this, typed, password, found](Searches& searches) -> Result<Person> {
      const Result<Entry> user = searches.entry_of_login(password.login);
      *found = user.has_value();
      // The server accepts many spellings of a name, so guesses count for the entry.
      const std::string guesser = user ? password.source_address + '/' + user->dn : typed;
      if (!may_guess(guesser, password.source_address)) return Errc::too_many_attempts;
      Result<Person> person = user ? searches.authenticate(*user, password.password) : user.error();
      if (person.code() != Errc::access_denied && person.code() != Errc::no_such_entity) return person;
      count_guess({typed, guesser}, password.source_address);
      return client_error(Errc::access_denied, "The user name or the password is wrong.");
    };
    Result<Person> person = co_await run(std::move(work), kDeadline);
    is_known = *found;
    co_return person;
  }

  Task<Person> find_user(std::string login_or_dn) override {
    return run<Person>([name = std::move(login_or_dn)](Searches& searches) { return searches.find_user(name); },
                       kDeadline);
  }

  Task<std::vector<Result<Person>>> find_users(std::vector<std::string> dns) override {
    std::vector<Result<Person>> all;
    while (all.size() < dns.size()) {
      const auto part = std::span(dns).subspan(all.size(), std::min(dns.size() - all.size(), kBatchEntriesMax));
      CO_TRY_LET(auto found, co_await run_batch(std::vector(part.begin(), part.end()), &Searches::find_user));
      std::ranges::move(found, std::back_inserter(all));
    }
    co_return all;
  }

  Task<Group> find_group(std::string dn) override {
    return run<Group>([dn = std::move(dn)](Searches& searches) { return searches.find_group(dn); }, kDeadline);
  }

  Task<std::vector<Result<AccountState>>> check_accounts(std::vector<Reference> users) override {
    return run_batch(std::move(users), &Searches::check_account);
  }

  Task<std::vector<Result<Person>>> read_users(std::vector<Reference> users) override {
    return run_batch(std::move(users), &Searches::read_user);
  }

  Task<std::vector<Result<Group>>> read_groups(std::vector<Reference> groups) override {
    return run_batch(std::move(groups), &Searches::read_group);
  }

  void stop() override {
    const MutexLock lock(mutex_);
    is_stopped_ = true;
    for (const auto& call : calls_) {
      if (const auto running = call.lock()) running->interrupt();
    }
  }

 private:
  template <class T, class Name>
  Task<std::vector<Result<T>>> run_batch(std::vector<Name> names, Result<T> (Searches::*find)(const Name&)) {
    using Results = std::vector<Result<T>>;
    Work<Results> work = [names = std::move(names), find](Searches& searches) -> Result<Results> {
      const auto end = steady_clock::now() + kBatchTime;
      Results found;
      for (const Name& name : names) {
        found.push_back((searches.*find)(name));
        if (searches.is_broken() || steady_clock::now() >= end) break;
      }
      // The next batch repeats an entry that a lost connection has failed, unless it was the first.
      if (searches.is_broken() && found.size() > 1) found.pop_back();
      return found;
    };
    return run(std::move(work), kBatchDeadline);
  }

  template <class T>
  Task<T> run(Work<T> work, seconds deadline) {
    CO_TRY_LET(const std::shared_ptr<Interrupter> interrupter, admit());
    asio::steady_timer timer(co_await asio::this_coro::executor, deadline);
    // Also runs when the caller is cancelled, and the timer with it.
    timer.async_wait([interrupter](boost::system::error_code) { interrupter->interrupt(); });
    Result<T> result = co_await asio::co_spawn(threads_, block(std::move(work), interrupter), asio::use_awaitable);
    if (result.code() != Errc::identity_provider_unavailable) co_return result;
    const bool is_late = steady_clock::now() >= timer.expiry();
    Error failure = unavailable((is_late ? "no response in time; " : "") + result.error().detail);
    if (is_log_due()) log::warn("LDAP server {}: {}", options_.address, failure.detail);
    co_return failure;
  }

  template <class T>
  Task<T> block(Work<T> work, std::shared_ptr<Interrupter> interrupter) {
    CO_TRY_LET(Connection connection, Connection::open(origin_, options_, *interrupter, first_address_));
    const std::size_t address = first_address_;
    Searches searches(connection, options_);
    Result<T> result = work(searches);
    if (connection.is_broken()) first_address_ = address + 1;
    co_return result;
  }

  Result<std::shared_ptr<Interrupter>> admit() {
    const MutexLock lock(mutex_);
    std::erase_if(calls_, [](const auto& call) { return call.expired(); });
    if (is_stopped_) return error(Errc::slow_down, "the node is stopping");
    if (calls_.size() >= kWaitingMax) return error(Errc::slow_down, "too many calls wait for LDAP");
    auto interrupter = std::make_shared<Interrupter>();
    calls_.push_back(interrupter);
    return interrupter;
  }

  bool may_guess(const std::string& guesser, const std::string& address) {
    const MutexLock lock(mutex_);
    const auto now = steady_clock::now();
    return name_guesses_.allows(guesser, now) && address_guesses_.allows(address, now);
  }

  void count_guess(const std::set<std::string>& guessers, const std::string& address) {
    const MutexLock lock(mutex_);
    for (const std::string& guesser : guessers) name_guesses_.count_failure(guesser, steady_clock::now());
    address_guesses_.count_failure(address, steady_clock::now());
  }

  bool is_log_due() {
    const MutexLock lock(mutex_);
    if (steady_clock::now() < next_log_) return false;
    next_log_ = steady_clock::now() + kLogInterval;
    return true;
  }

  const outbound::Origin origin_;
  const Options options_;
  std::atomic<std::size_t> first_address_{0};
  Mutex mutex_;
  bool is_stopped_ FIRN_GUARDED_BY(mutex_) = false;
  std::vector<std::weak_ptr<Interrupter>> calls_ FIRN_GUARDED_BY(mutex_);
  GuessLimit name_guesses_ FIRN_GUARDED_BY(mutex_) = GuessLimit(10, seconds(6));
  GuessLimit address_guesses_ FIRN_GUARDED_BY(mutex_) = GuessLimit(100, seconds(1));
  steady_clock::time_point next_log_ FIRN_GUARDED_BY(mutex_);
  asio::thread_pool threads_{kThreads};
};

}  // namespace

Result<std::unique_ptr<Server>> Server::make(Options options) {
  TRY_LET(outbound::Origin origin, origin_of(options));
  TRY(check_searches(options));
  return std::unique_ptr<Server>(std::make_unique<PooledServer>(std::move(origin), std::move(options)));
}

Error not_configured() { return client_error(Errc::not_implemented, "LDAP is not configured. See --ldap-server."); }

}  // namespace firn::ldap
