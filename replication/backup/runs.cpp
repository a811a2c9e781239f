#include "firn/bucket_backup/runs.h"

#include <fmt/format.h>

#include <functional>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/time_formats.h"
#include "firn/bucket_backup/settings.h"
#include "firn/objects/names.h"
#include "firn/push/targets.h"
#include "reader/restore.h"
#include "reader/verification.h"

namespace firn::bucket_backup {
namespace {

constexpr importing::RunKind kRunKind{
    "backup-restore", "backup run",
    "Another restore or verification is running. Wait for it, or run `firn backup restore --cancel`."};

Task<> read_backup(iceberg::Catalog& catalog, const Request& request, importing::Session& session) {
  importing::BucketReport& report = session.report.add_bucket(request.bucket);
  session.report.set("kind", request.verifies ? "verify" : "restore");
  const auto s3 = session.connect(request.target.bucket, request.target.region);
  Archive archive(*s3);
  CO_TRY_LET(const Point point, co_await choose_point(archive, request.at_ms));
  session.report.set("point", boost::json::string(rfc3339(point.time_ms)));
  if (point.bucket != request.bucket) {
    co_return denial(fmt::format("it is the backup of the bucket {}. Tables have absolute paths, so it needs that name",
                                 objects::check_bucket_name(point.bucket) ? point.bucket : "?"));
  }
  CO_TRY_LET(const Root root, co_await read_root(archive, point.index));
  const RunContext context{session, report, request, archive, point, root};
  CO_TRY(co_await (request.verifies ? verify_point(context) : restore_point(context, catalog)));
  report.state = report.failures + report.differences == 0 ? "equal" : "different";
  co_return Unit{};
}

Task<> run_request(iceberg::Catalog& catalog, const Request& request, importing::Session& session) {
  const Result<> result = co_await read_backup(catalog, request, session);
  // An abort closes the connections, whose errors then hide its reason.
  co_return result || session.running() ? result : session.running();
}

}  // namespace

Runs::Runs(Runtime& runtime, objects::Store& store, iceberg::Catalog& catalog)
    : store_(store), catalog_(catalog), importer_(runtime, store, kRunKind) {}

Task<boost::json::object> Runs::begin(Request request) {
  CO_TRY(push::Targets::normalize(request.target));
  CO_TRY(objects::check_bucket_name(request.bucket));
  if (!request.table.empty() && !request.prefix.empty()) co_return refusal("give either --table or --prefix");
  if (!request.new_name.empty() && request.table.empty()) co_return refusal("--as needs --table");
  if (!request.verifies) CO_TRY(co_await check_level(store_.metadata()));
  const push::Target& target = request.target;
  importing::Options options{.url = target.url,
                             .region = target.region,
                             .ca_pem = target.ca_pem,
                             .access_key = target.access_key,
                             .secret_key = target.secret_key,
                             .bytes_per_second = target.bytes_per_second,
                             .access = target.options};
  options.request = fmt::format("{} {} {} {} {} {}", request.bucket, request.at_ms.value_or(0), request.verifies,
                                request.is_deep, request.overwrites, selection_of(request));
  importing::Work work = std::bind_front(run_request, std::ref(catalog_), std::move(request));
  co_return co_await importer_.begin(std::move(options), std::move(work));
}

}  // namespace firn::bucket_backup
