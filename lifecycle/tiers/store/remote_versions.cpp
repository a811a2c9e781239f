#include "remote_versions.h"

namespace firn::tiers {
namespace {

/// Only retries of its upload give a key several versions, so one page is the rule.
constexpr int kPagesMax = 10;

}  // namespace

Task<outbound::S3Page> list_remote(outbound::S3Client& client, const std::string& prefix, const std::string& token) {
  const outbound::S3Marker after{.token = token};
  auto page = co_await client.list_versions(prefix, after);
  if (page.code() == Errc::not_implemented) page = co_await client.list_objects(prefix, after);
  if (page && page->next && page->next->token == token) co_return error(Errc::io_error, "the listing does not advance");
  co_return page;
}

Task<> remove_all_versions(outbound::S3Client& client, const std::string& key) {
  const std::string start;
  for (int pages = 0; pages < kPagesMax; ++pages) {
    CO_TRY_LET(const outbound::S3Page page, co_await list_remote(client, key, start));
    for (const outbound::S3Entry& entry : page.entries) {
      if (entry.key == key) CO_TRY(co_await client.remove(key, entry.version_id));
    }
    if (!page.next) co_return Unit{};
  }
  co_return error(Errc::io_error, "the object has too many versions to delete at once");
}

}  // namespace firn::tiers
