#include "s3/system_tables/journal_handlers.h"

#include <fmt/format.h>

#include <chrono>
#include <string>
#include <utility>

#include "firn/base/retry.h"
#include "firn/base/sleep.h"
#include "firn/gateway/system_tables.h"
#include "firn/identity/principal.h"
#include "firn/metadata/catalog.h"
#include "firn/objects/key_source.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/error_reply.h"
#include "s3/owner.h"
#include "s3/request_body.h"
#include "s3/s3_errors.h"
#include "s3/system_tables/journal_document.h"

namespace firn::gateway {
namespace {

constexpr std::size_t kJournalDocumentBytesMax = 16 * 1024;
// The job changes the entry too, so even a lone client can meet a conflict.
constexpr int kJournalAttemptsMax = 8;
constexpr S3ErrorRow kNoJournal{Errc::not_found, 404, "MetadataConfigurationNotFound",
                                "The bucket has no metadata configuration."};
constexpr S3ErrorRow kHasJournal{Errc::already_exists, 409, "MetadataConfigurationAlreadyExists",
                                 "The bucket already has a metadata configuration."};

Reply journal_error(const S3ErrorRow& row, const Request& request) {
  const ErrorElement bucket{"BucketName", request.bucket};
  return error_reply(row, request, {&bucket, 1});
}

/// Only that account's principals can have the right to read a system table.
Result<> check_journal_creator(const Request& request) {
  const identity::Principal* const caller = request.identity.principal.get();
  if (caller == nullptr || caller->account != identity::kDefaultAccount) {
    return client_error(Errc::access_denied, "Only principals of the default account can create a journal.");
  }
  if (request.bucket != kJournalWarehouse) return Unit{};
  return client_error(Errc::invalid_request, "The bucket of the journals cannot have a journal.");
}

/// A retention deletes rows, also those of an earlier configuration. The end of a journal hides later changes.
Task<> check_may_remove_rows(const Request& request) {
  const std::string arn = fmt::format("arn:aws:s3tables:::bucket/{}/table/{}/{}", kJournalWarehouse,
                                      journal_namespace(request.bucket), kJournalTable);
  const Resource table{.arn = arn};
  co_return co_await check_access(request, kDropSystemTable, table);
}

Task<bool> has_journal_table(metadata::Client& metadata, BucketId warehouse, const std::string& bucket) {
  metadata::GetTable query{.bucket = warehouse};
  query.name.levels.push_back(journal_namespace(bucket));
  query.name.name = kJournalTable;
  const auto table = co_await metadata.read(query);
  if (!table && table.code() != Errc::no_such_table) co_return table.error();
  co_return table.has_value();
}

Task<> store_journal(metadata::Client& metadata, BucketId bucket, const Journal& journal) {
  metadata::ChangeConsumers command{.bucket = bucket};
  // The log keeps a version's tags and metadata only for a consumer that holds bytes.
  command.consumers.push_back({.name = std::string(kJournalKind), .holds_bytes = true});
  command.entries.push_back(journal.update());
  CO_TRY(co_await metadata.execute(std::move(command)));
  co_return Unit{};
}

Task<Reply> create_journal_once(const Request& request, const JournalConfiguration& configuration) {
  objects::Store& store = *request.store;
  CO_TRY_LET(Journal journal, co_await read_journal(store.metadata(), configuration.bucket_id));
  if (journal.is_configured()) co_return journal_error(kHasJournal, request);

  auto reservation = reserve_system_table(store, std::string(kJournalWarehouse), std::string(kJournalTables));
  CO_TRY_LET(const SystemWarehouse reserved, co_await std::move(reservation));
  const metadata::Bucket& warehouse = reserved.bucket;
  if (configuration.encryption.is_on()) {
    if (store.key_source() == nullptr) co_return Errc::kms_not_configured;
    CO_TRY(co_await store.key_source()->current(warehouse.id, configuration.encryption.kms_key));
  }
  CO_TRY_LET(const bool has_rows, co_await has_journal_table(store.metadata(), warehouse.id, request.bucket));
  if (has_rows && configuration.retention_days != 0) CO_TRY(co_await check_may_remove_rows(request));
  journal.configuration = configuration;
  CO_TRY(co_await store_journal(store.metadata(), configuration.bucket_id, journal));
  co_return Reply{};
}

// The job writes the changes that are left, and then removes the entry and the consumer. The table stays.
Task<Reply> delete_journal_once(const Request& request, BucketId bucket) {
  CO_TRY_LET(Journal journal, co_await read_journal(request.store->metadata(), bucket));
  if (journal.is_configured()) {
    CO_TRY(co_await check_may_remove_rows(request));
    journal.configuration.last_sequence = journal.consumer ? journal.consumer->head.sequence : 0;
    CO_TRY(co_await store_journal(request.store->metadata(), bucket, journal));
  }
  co_return Reply{.status = 204};
}

Task<Reply> set_retention_once(const Request& request, BucketId bucket, std::uint32_t days) {
  CO_TRY_LET(Journal journal, co_await read_journal(request.store->metadata(), bucket));
  if (!journal.is_configured()) co_return journal_error(kNoJournal, request);
  const std::uint32_t before = journal.configuration.retention_days;
  if (days != 0 && (before == 0 || days < before)) CO_TRY(co_await check_may_remove_rows(request));
  journal.configuration.retention_days = days;
  CO_TRY(co_await store_journal(request.store->metadata(), bucket, journal));
  co_return Reply{};
}

}  // namespace

Task<Reply> create_metadata_configuration(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY(check_journal_creator(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kJournalDocumentBytesMax));
  CO_TRY_LET(JournalConfiguration configuration, parse_metadata_configuration(document.text));
  configuration.bucket = request.bucket;
  configuration.bucket_id = bucket;
  const auto attempt = [&] { return create_journal_once(request, configuration); };
  co_return co_await retry_on<Errc::revision_mismatch>(kJournalAttemptsMax, attempt);
}

Task<Reply> get_metadata_configuration(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const Journal journal, co_await read_journal(request.store->metadata(), bucket));
  if (!journal.is_configured()) co_return journal_error(kNoJournal, request);
  co_return xml_reply(render_metadata_configuration(journal));
}

Task<Reply> delete_metadata_configuration(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  const auto attempt = [&] { return delete_journal_once(request, bucket); };
  co_return co_await retry_on<Errc::revision_mismatch>(kJournalAttemptsMax, attempt);
}

Task<Reply> update_journal_configuration(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY(check_journal_creator(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kJournalDocumentBytesMax));
  CO_TRY_LET(const std::uint32_t days, parse_journal_update(document.text));
  const auto attempt = [&] { return set_retention_once(request, bucket, days); };
  co_return co_await retry_on<Errc::revision_mismatch>(kJournalAttemptsMax, attempt);
}

Task<> await_journal(const Request& request) {
  constexpr std::chrono::seconds kJournalWaitMax{40};
  constexpr std::chrono::milliseconds kJournalPoll{200};
  const Result<BucketId> bucket = bucket_id(request);
  if (!bucket) co_return Unit{};
  metadata::Client& metadata = request.store->metadata();
  for (const auto deadline = std::chrono::steady_clock::now() + kJournalWaitMax;;) {
    CO_TRY_LET(const Journal journal, co_await read_journal(metadata, *bucket));
    if (!journal.awaits_changes()) co_return Unit{};
    CO_TRY_LET(const metadata::BucketUsage usage, co_await metadata.usage(*bucket));
    if (usage.objects + usage.noncurrent_versions + usage.delete_markers > 0) co_return Unit{};
    if (!journal.progress.failure.empty() || std::chrono::steady_clock::now() > deadline) {
      co_return client_error(Errc::slow_down,
                             "The bucket's journal does not have its last changes yet. To discard them, delete the "
                             "bucket's metadata configuration.");
    }
    co_await async_sleep(kJournalPoll);
  }
}

}  // namespace firn::gateway
