#include <memory>
#include <optional>

#include "firn/objects/opaque_etag.h"
#include "firn/objects/store.h"
#include "src/body_writer.h"
#include "src/guarded_write.h"
#include "src/protection.h"

namespace firn::objects {

Task<PutResult> Store::put(PutRequest request, BodySource& body) {
  const Wiper wiper(request.customer_key);
  metadata::Encryption& encryption = request.attributes.encryption;
  CO_TRY_LET(const Protection protection,
             co_await protect_new(*this, request.bucket, encryption, request.customer_key, request.token));
  encryption = protection.encryption;
  BodyPlace to = place(request.bucket);
  to.protection = &protection;
  to.cached = {body_cache_.get(), request.key};
  CO_TRY_LET(StoredBody stored, co_await store_body(to, request.integrity, body));
  PutResult result{.checksum = stored.checksum, .size_bytes = stored.size_bytes, .encryption = encryption};
  metadata::PutObject put{.bucket = request.bucket,
                          .key = std::move(request.key),
                          .conditions = std::move(request.conditions),
                          .size_bytes = stored.size_bytes,
                          .etag = shown_etag(std::move(stored.etag)),
                          .checksum = std::move(stored.checksum),
                          .attributes = std::move(request.attributes),
                          .body = std::move(stored.ref),
                          .cause = std::move(request.cause),
                          .cipher = std::move(stored.cipher)};
  const GuardedWrite write{metadata_, pin_releaser_};
  CO_TRY_LET(result.committed, co_await write.put(std::move(put)));
  if (stored.ticket) stored.ticket->committed();
  co_return result;
}

Task<StagedBody> Store::stage(BucketId bucket, BodySource& body) {
  const BodyPlace to = place(bucket);
  CO_TRY_LET(StoredBody stored, co_await store_unhashed_body(to, body));
  // Shared because std::function must be copyable. The ticket keeps the lease open until the last copy is destroyed.
  auto ticket = std::make_shared<std::optional<ExtentIds::Ticket>>(std::move(stored.ticket));
  StagedBody staged{.ref = std::move(stored.ref)};
  staged.committed = [ticket = std::move(ticket)] {
    if (*ticket) (*ticket)->committed();
  };
  co_return staged;
}

}  // namespace firn::objects
