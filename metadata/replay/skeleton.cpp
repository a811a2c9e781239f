// SKELETON: weak definitions, until those in sites/ and site_settings/ exist.
#include "firn/metadata/site_settings.h"
#include "site_settings/replay_setting.h"
#include "sites/bindings.h"

namespace firn::metadata {

[[gnu::weak]] Result<std::optional<Binding>> load_binding(const Reader&, BucketId) { return Errc::not_implemented; }
[[gnu::weak]] Result<> store_binding(Context&, Binding&) { return Errc::not_implemented; }
[[gnu::weak]] Result<> adopt_terms(Binding&, const Change&) { return Errc::not_implemented; }
[[gnu::weak]] Error replica_error(const Reader&, BucketId) { return error(Errc::read_only_replica); }
[[gnu::weak]] Result<> replay_setting(Context&, BucketId, const Change&) { return Errc::not_implemented; }
[[gnu::weak]] Result<> forget_pins(Context&, BucketId, std::string_view) { return Errc::not_implemented; }
[[gnu::weak]] bool is_replicated_kind(std::string_view) { return true; }

}  // namespace firn::metadata
