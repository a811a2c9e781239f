#pragma once

#include <cstdint>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/objects/names.h"
#include "s3/access/form.h"

namespace firn::gateway {

/// The lengths that a form's file may have, both included.
struct LengthRange {
  std::uint64_t bytes_min = 0;
  std::uint64_t bytes_max = objects::kPutBytesMax;

  /// Errc::entity_too_small, entity_too_large.
  Result<> check(std::uint64_t bytes) const;
};

/// Checks the form against its field "policy": the expiration, every condition, and that a condition covers the bucket
/// and every field. Returns the range that is left to check. Does not verify the signature. Pure.
/// Errc::invalid_policy_document, access_denied.
Result<LengthRange> check_form_policy(const FormHead& form, std::string_view bucket, UnixMs now_ms);

}  // namespace firn::gateway
