#include "src/copied_body.h"

#include <algorithm>
#include <utility>

#include "firn/base/byte_copy.h"
#include "src/source.h"

namespace firn::objects {
namespace {

/// An object's bytes as the body of another, until copies are cancelled.
class ReaderSource final : public BodySource {
 public:
  ReaderSource(const Store& store, ObjectReader& reader) : store_(store), reader_(reader) {}

  std::uint64_t length_bytes() const override { return reader_.length_bytes(); }
  /// A tier that hangs must not hold the memory of uploads.
  Task<> await_first_bytes() override {
    if (store_.copies_cancelled()) co_return error(Errc::cancelled, "the server is stopping");
    co_return co_await reader_.prepare();
  }
  Task<std::size_t> read(MutableBytes into) override {
    if (store_.copies_cancelled()) co_return error(Errc::cancelled, "the server is stopping");
    if (at_hand_.empty()) {
      CO_TRY_LET(at_hand_, co_await reader_.next());
    }
    const std::size_t count = std::min(into.size(), at_hand_.size());
    copy_bytes(at_hand_.first(count), into.data());
    at_hand_ = at_hand_.subspan(count);
    co_return count;
  }

 private:
  const Store& store_;
  ObjectReader& reader_;
  ByteView at_hand_;
};

}  // namespace

Task<StoredBody> write_anew(Store& store, const BodyPlace& place, SourceRange from, ChecksumAlgorithm kept) {
  CO_TRY_LET(const auto found, co_await find_source_again(store, from.source, from.found));
  CO_TRY_LET(const auto reader, store.read(found, from.range, from.source.customer_key));
  ReaderSource body(store, *reader);
  const Integrity integrity{.kept = kept, .stated = kept, .md5 = {}, .checksum = {}};
  auto stored = co_await store_body(place, integrity, body);
  if (stored.code() == Errc::not_found) co_return error(Errc::source_changed, "the source's extents were deleted");
  co_return stored;
}

}  // namespace firn::objects
