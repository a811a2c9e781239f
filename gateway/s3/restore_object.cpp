#include <utility>

#include "firn/metadata/tiers.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/cause.h"
#include "s3/handlers.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"
#include "s3/version_documents.h"
#include "s3/version_ids.h"

namespace firn::gateway {

// RestoreObject: 202 if it starts a restore, 200 if it changes the end date of a restored copy.
Task<Reply> restore_object(Request& request) {
  metadata::RequestRestore restore{.key = request.key, .cause = cause_of(request)};
  CO_TRY_LET(restore.version, asked_version(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kVersionDocumentBytesMax));
  CO_TRY_LET(restore.days, parse_restore_request(document.text));
  CO_TRY_LET(restore.bucket, bucket_id(request));
  const auto queued = co_await metadata_of(request).execute(std::move(restore));
  if (queued.code() == Errc::method_not_allowed) co_return marker_not_allowed(request);
  if (!queued) co_return queued.error();
  co_return Reply{.status = *queued ? 202U : 200U};
}

}  // namespace firn::gateway
