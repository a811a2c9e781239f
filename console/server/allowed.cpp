#include "allowed.h"

#include <string>

#include "firn/base/try.h"
#include "firn/gateway/explain.h"
#include "firn/gateway/table_targets.h"
#include "firn/identity/decision.h"
#include "firn/metadata/model.h"
#include "firn/policy/scoped_actions.h"

namespace firn::console {
namespace {

using Within = Need::Within;

/// With the condition keys of a listing of one folder.
Task<> check_listing(gateway::Access& access, std::string_view action, const Need& need) {
  const gateway::TextPairs context{{"s3:prefix", need.key}, {"s3:delimiter", "/"}};
  const gateway::Resource resource{
      .bucket = need.bucket, .context = &context, .any_request = need.within == Within::some};
  co_return co_await access.check(action, resource);
}

Task<> check_objects(gateway::Access& access, const Need& need) {
  if (need.action.starts_with("s3:ListBucket")) co_return co_await check_listing(access, need.action, need);
  const gateway::TextPairs every_key{{std::string(identity::kEveryKeyBelow), "true"}};
  gateway::Resource resource{.bucket = need.bucket, .name = need.key, .any_key = need.within == Within::some};
  if (need.within == Within::all) {
    resource.all_below = true;
    resource.context = &every_key;
  }
  // A decision by the object's tags or ACL would show that it exists.
  const metadata::Object without_tags;
  if (need.within == Within::itself && !need.key.empty() && gateway::concerns_existing_object(need.action)) {
    CO_TRY_LET(const bool may_list, as_verdict(co_await check_listing(access, "s3:ListBucket", need)));
    if (!may_list) resource.object = &without_tags;
  }
  co_return co_await access.check(need.action, resource);
}

Task<> check_tables(gateway::Access& access, const Need& need) {
  if (need.within == Within::all) {
    co_return co_await gateway::check_whole_target(access, need.action, need.bucket, need.table);
  }
  Result<> checked = co_await gateway::check_target(access, need.action, need.bucket, need.table);
  if (need.within == Within::itself) co_return checked;
  for (const std::string& prefix : gateway::prefixes_within(need.table, true)) {
    if (checked.code() != Errc::access_denied) break;
    const gateway::Resource tables{.bucket = need.bucket, .name = prefix, .any_key = true};
    checked = co_await access.check(need.action, tables);
  }
  co_return checked;
}

}  // namespace

Task<bool> is_allowed(gateway::Access& access, Need need) {
  if (need.bucket.empty()) {
    const gateway::Resource server{.any_key = need.within == Within::some &&
                                              policy::find_scoped_action(need.action) != nullptr};
    co_return as_verdict(co_await access.check(need.action, server));
  }
  if (need.action.starts_with("s3:")) co_return as_verdict(co_await check_objects(access, need));
  co_return as_verdict(co_await check_tables(access, need));
}

Result<bool> as_verdict(const Result<>& checked) {
  if (!checked && checked.code() != Errc::access_denied) return checked.error();
  return checked.has_value();
}

}  // namespace firn::console
