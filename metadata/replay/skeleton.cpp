// SKELETON: weak definitions, until those in sites/ and site_settings/ exist.
#include "sites/bindings.h"

namespace firn::metadata {

[[gnu::weak]] Result<std::optional<Binding>> load_binding(const Reader&, BucketId) { return Errc::not_implemented; }
[[gnu::weak]] Result<> store_binding(Context&, Binding&) { return Errc::not_implemented; }
[[gnu::weak]] Result<> adopt_terms(Binding&, const Change&) { return Errc::not_implemented; }
[[gnu::weak]] Error replica_error(const Reader&, BucketId) { return error(Errc::read_only_replica); }

}  // namespace firn::metadata
