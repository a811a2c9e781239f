#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/result.h"

namespace firn::iam_api {

using Pairs = std::vector<std::pair<std::string, std::string>>;

/// Holds the largest policy and 50 tags, with every byte percent-encoded.
inline constexpr std::size_t kFormBytesMax = 256 << 10;
inline constexpr std::size_t kFormFieldsMax = 512;
inline constexpr std::size_t kTagsMax = 50;

/// The parameters of a request in AWS's query protocol. Failures are Errc::validation_error or invalid_argument.
class Form {
 public:
  /// `body` is application/x-www-form-urlencoded, and `query` is already decoded. Every name and value is UTF-8 that
  /// XML can carry. A name may repeat only with the same value.
  static Result<Form> parse(std::string_view body, const Pairs& query = {});

  /// Drops the parameters that `names` does not list, and checks the lengths and characters of the others.
  /// `names` is separated by spaces. A name that begins with '?' is optional.
  Result<> restrict_to(std::string_view names);

  bool has(std::string_view name) const;
  /// Returns `otherwise` if the parameter is absent.
  std::string text(std::string_view name, std::string_view otherwise = {}) const;
  Result<std::uint32_t> number(std::string_view name, std::uint32_t min, std::uint32_t max,
                               std::uint32_t otherwise) const;
  bool flag(std::string_view name) const { return text(name) == "true"; }
  /// The values of NAME.member.1, NAME.member.2 and so on, each followed by `suffix`.
  Result<std::vector<std::string>> list(std::string_view name, std::string_view suffix = {}) const;
  /// The parameter Tags. The keys differ in more than letter case.
  Result<Pairs> tags() const;
  /// Whether the action's tag keys are case-sensitive, as for managed policies.
  bool has_cased_tags() const;

 private:
  Result<> add(std::string name, std::string value);
  std::size_t count_with_prefix(const std::string& prefix) const;

  std::map<std::string, std::string, std::less<>> fields_;
};

/// Errc::validation_error in AWS's words. `constraint` continues "Member must ".
Error invalid_parameter(std::string_view name, std::string_view constraint);
/// AWS's rule for the name of a new record.
Result<> check_name(std::string_view parameter, std::string_view name, std::size_t bytes_max);

}  // namespace firn::iam_api
