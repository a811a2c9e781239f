#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/identity/decision.h"
#include "firn/policy/scoped_actions.h"
#include "s3/condition_keys.h"

// Turns a Need into questions to the policies. All functions are pure.
namespace firn::gateway {

/// `principal` is null for an anonymous caller.
identity::Decision decide_need(const identity::Principal* principal, const Need& need, const identity::Target& target,
                               const policy::Context& context, policy::Budget& budget);

/// Null unless the need is for a "firn:" action on a bucket, on tables, or on any of them.
const policy::ScopedAction* scoped_action_of(const Need& need);

/// Whether the resource's name is a prefix, and the question covers all keys below it.
bool is_about_every_key(const Resource& resource);

void append_arn(std::string& out, const Need& need);

/// Errc::access_denied. For an authenticated caller it names the principal, the action and the resource, as on AWS.
Error denial_of(const identity::Principal* principal, const Need& need, const identity::Decision& decision);

}  // namespace firn::gateway
