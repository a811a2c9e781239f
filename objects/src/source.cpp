#include "src/source.h"

#include "firn/objects/encryption.h"

namespace firn::objects {

Task<metadata::Object> find_source(Store& store, const CopySource& source) {
  CO_TRY_LET(auto found, co_await store.find_version(source.bucket, source.key, source.version, false, source.token));
  if (found.object.delete_marker) {
    co_return client_error(Errc::invalid_request,
                           "The source of a copy request may not specifically refer to a delete marker by version id.");
  }
  if (source.check) CO_TRY(source.check(found.object));
  CO_TRY(check_customer_key(found.object.attributes.encryption, source.customer_key));
  co_return std::move(found.object);
}

Task<metadata::FoundObject> find_source_again(Store& store, const CopySource& source,
                                              const metadata::Object& expected) {
  auto found = co_await store.find_version(source.bucket, source.key, source.version, true, source.token);
  if (found && found->object.order != expected.order) {
    co_return error(Errc::source_changed, "the source was overwritten before it was read");
  }
  co_return found;
}

Task<metadata::Checksum> checksum_of_range(Store& store, const CopySource& source, const metadata::Object& expected,
                                           ByteRange range, ChecksumAlgorithm algorithm) {
  CO_TRY_LET(const auto found, co_await find_source_again(store, source, expected));
  CO_TRY_LET(const auto reader, store.read(found, range, source.customer_key));
  RunningChecksum checksum(algorithm);
  while (true) {
    if (store.copies_cancelled()) co_return error(Errc::cancelled, "the server is stopping");
    auto next = co_await reader->next();
    if (next.code() == Errc::not_found) co_return error(Errc::source_changed, "the source's extents were deleted");
    CO_TRY_LET(const ByteView bytes, std::move(next));
    if (bytes.empty()) break;
    checksum.update(bytes);
  }
  co_return metadata::Checksum{.algorithm = algorithm, .value = checksum.finish()};
}

}  // namespace firn::objects
