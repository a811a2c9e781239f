#include "firn/backup/service.h"

#include <boost/asio/steady_timer.hpp>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/random_bytes.h"
#include "firn/base/refusal.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/hash/checksum.h"
#include "firn/jobs/runner.h"
#include "firn/tls/tls_files.h"
#include "service/schedule.h"
#include "service/workspace.h"

namespace firn::backup {
namespace {

constexpr std::chrono::minutes kDownloadIdleMax{5};
/// Small, because io thread 0 encodes it.
constexpr std::size_t kDownloadPieceBytes = 1 << 20;

}  // namespace

Result<Settings> check_settings(const config::Backup& given, const std::vector<std::filesystem::path>& drives) {
  Settings settings{.interval = given.interval, .keep = given.keep, .staging = given.staging};
  if (given.target.empty()) return settings;
  const bool has_credential = !given.role_arn.empty() || (!given.access_key.empty() && !given.secret_key.empty());
  if (is_s3_url(given.target) && (given.url.empty() || !has_credential)) {
    return refusal(
        "--backup-target: an S3 target needs --backup-url, FIRN_BACKUP_ACCESS_KEY and FIRN_BACKUP_SECRET_KEY");
  }
  S3Access access{given.url, given.region, given.access_key, given.secret_key, ""};
  access.options = {given.session_token, given.role_arn, given.proxy, given.virtual_host};
  if (!given.ca_path.empty()) {
    TRY_LET(access.ca_pem, read_tls_authorities({given.ca_path, "--backup-ca"}));
  }
  auto target = parse_location(given.target, std::move(access));
  if (!target) return refusal("--backup-target: " + target.error().message);
  for (const std::filesystem::path& drive : drives) {
    if (target->is_s3() || !lies_within(target->directory, drive)) continue;
    return refusal("--backup-target: " + given.target + " lies in the drive " + drive.string() +
                   ", and would be lost with it");
  }
  settings.target = *std::move(target);
  return settings;
}

struct Service::State {
  State(const server::NodeServices& node, Settings given)
      : settings(std::move(given)), workspace(node, settings.staging), download_idle(node.runtime.io(0)) {
    if (settings.target) schedule.emplace(workspace, *settings.target, settings);
  }

  void keep_download() {
    download_idle.expires_after(kDownloadIdleMax);
    download_idle.async_wait([this](const boost::system::error_code& cancelled) {
      if (!cancelled) download.reset();
    });
  }

  const Settings settings;
  Workspace workspace;
  std::optional<Schedule> schedule;
  std::optional<File> download;
  std::string download_id;
  boost::asio::steady_timer download_idle;
};

Service::Service(const server::NodeServices& node, Settings settings)
    : state_(std::make_unique<State>(node, std::move(settings))) {}

Service::~Service() = default;

void Service::start(jobs::Runner& runner) {
  if (state_->schedule) runner.add(state_->schedule->job());
}

void Service::stop() {
  state_->workspace.stop();
  state_->download_idle.cancel();
  state_->download.reset();
}

Task<std::optional<Status>> Service::status() {
  std::optional<Schedule>& schedule = state_->schedule;
  if (!schedule) co_return std::optional<Status>();
  CO_TRY_LET(Status status, co_await schedule->status());
  co_return std::optional(std::move(status));
}

boost::json::object Service::describe(const Status& status) const {
  const Settings& settings = state_->settings;
  boost::json::object json{{"target", settings.target.value_or(Location()).text()},
                           {"interval_seconds", settings.interval.count()},
                           {"keep", settings.keep},
                           {"last", nullptr}};
  if (status.last) {
    json["last"] = boost::json::object{{"name", status.last->name.text()},
                                       {"time", iso8601_seconds(status.last->name.time_ms)},
                                       {"age_seconds", status.age.count()},
                                       {"bytes", status.last->bytes}};
  }
  return json;
}

Task<boost::json::object> Service::list() {
  const std::optional<Location>& target = state_->settings.target;
  if (!target) co_return denial("No backups are scheduled. Start firnd with --backup-target, or name a location.");
  const std::string location = target->text();
  const std::shared_ptr<Store> store = state_->workspace.open(*target);
  const auto files = co_await store->list();
  if (!files) co_return denial(reason_of(files.error()));
  co_return listing_json(location, backups_in(*files, state_->workspace.cluster()));
}

Task<boost::json::object> Service::export_to(Location location) {
  Workspace& workspace = state_->workspace;
  const std::shared_ptr<Store> store = workspace.open(location);
  CO_TRY(co_await workspace.check_outside(*store, location));
  CO_TRY_LET(const std::vector<StoredFile> files, co_await store->list());
  const Name fields{workspace.cluster(), next_number(backups_in(files, workspace.cluster())),
                    to_whole_seconds(system_clock_source().now_unix_ms()), std::string(kManualSeries), random_tag()};
  const std::string name = fields.text();
  {
    CO_TRY_LET(const File snapshot, co_await workspace.snapshot());
    CO_TRY(co_await store->upload(name, snapshot));
  }
  const Result<std::uint64_t> bytes = co_await workspace.verify(*store, name);
  if (bytes) co_return boost::json::object{{"file", location.text() + name}, {"bytes", *bytes}};
  const Result<> removed = co_await store->remove(name);
  if (removed) co_return bytes.error();
  co_return client_error(bytes.error().code, reason_of(bytes.error()) + ". Delete " + location.text() + name);
}

Task<boost::json::object> Service::prepare_download() {
  state_->download.reset();
  CO_TRY_LET(File snapshot, co_await state_->workspace.snapshot());
  CO_TRY(co_await state_->workspace.inspect(snapshot));
  CO_TRY_LET(const std::uint64_t bytes, co_await snapshot.size());
  if (state_->workspace.stopped()) co_return Errc::cancelled;
  state_->download = std::move(snapshot);
  state_->download_id = to_string(random_uuid());
  state_->keep_download();
  co_return boost::json::object{{"download", state_->download_id}, {"bytes", bytes}};
}

Task<boost::json::object> Service::read_download(std::string id, std::uint64_t offset) {
  const std::optional<File> file = state_->download;
  if (!file || id != state_->download_id)
    co_return denial("This download has expired, or another one has replaced it.");
  state_->keep_download();
  CO_TRY_LET(const std::uint64_t bytes, co_await file->size());
  if (offset >= bytes) co_return refusal("offset is beyond the end of the backup");
  CO_TRY_LET(const std::string piece, co_await file->read(offset, kDownloadPieceBytes));
  if (offset + piece.size() == bytes && id == state_->download_id) state_->download.reset();
  co_return boost::json::object{{"data", to_base64(piece)}, {"crc32c", crc32c(0, as_bytes(piece))}};
}

}  // namespace firn::backup
