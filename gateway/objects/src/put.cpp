#include "firn/objects/store.h"
#include "src/body_writer.h"
#include "src/guarded_write.h"

namespace firn::objects {

Task<PutResult> Store::put(PutRequest request, BodySource& body) {
  const BodyPlace to = place(request.bucket);
  CO_TRY_LET(StoredBody stored, co_await store_body(to, request.integrity, body));
  PutResult result{.checksum = stored.checksum, .size_bytes = stored.size_bytes};
  metadata::PutObject put{.bucket = request.bucket,
                          .key = std::move(request.key),
                          .conditions = std::move(request.conditions),
                          .size_bytes = stored.size_bytes,
                          .etag = std::move(stored.etag),
                          .checksum = std::move(stored.checksum),
                          .attributes = std::move(request.attributes),
                          .body = std::move(stored.ref)};
  const GuardedWrite write{metadata_, pin_releaser_};
  CO_TRY_LET(result.committed, co_await write.put(std::move(put)));
  if (stored.ticket) stored.ticket->committed();
  co_return result;
}

}  // namespace firn::objects
