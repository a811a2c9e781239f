// Distinguished names, login names and filters, as users and LDAP servers send them.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/ldap/names.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::ldap;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const auto dn = normal_dn(input)) {
    FIRN_ASSERT(dn->find_first_of("/*?") == std::string::npos && is_below("cn=a," + *dn, *dn));
    FIRN_ASSERT(normal_dn(*dn) == dn && first_value(*dn) == first_value(input));
    FIRN_ASSERT(normal_dn(strict_dn(*dn)) == dn && (domain_of(*dn).empty() || is_below(*dn, domain_of(*dn))));
  }
  const std::string value = filter_value(input);
  FIRN_ASSERT(value.find_first_of(std::string_view("*()\0", 4)) == std::string::npos);
  FIRN_ASSERT(fill_filter("(%s%d)", value, value) == '(' + value + value + ')');
  (void)login_assertions(input);
  return 0;
}
