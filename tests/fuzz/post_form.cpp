// Browser forms, their policies, and the documents of the access settings. A form's head lies within the input, its
// headers have no line breaks, and an accepted ACL or setting renders to XML that means the same.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/base/digest.h"
#include "s3/access/acl_documents.h"
#include "s3/access/form.h"
#include "s3/access/form_policy.h"
#include "s3/access/setting_documents.h"

namespace firn::gateway {
namespace {

void read_form(std::string_view body, std::string_view delimiter) {
  const auto form = parse_form_head(body.substr(0, kFormFieldBytesMax), delimiter);
  if (!form) return;
  FIRN_ASSERT(form->bytes <= body.size());
  body.remove_prefix(form->bytes);
  const FileRun run = file_run(body, delimiter);
  FIRN_ASSERT(run.bytes <= body.size() && body.substr(0, run.bytes).find(delimiter) == std::string_view::npos);
  FIRN_ASSERT(run.is_last || !check_form_tail(body.substr(run.bytes), delimiter));
  if (const auto headers = headers_of_form(*form)) {
    for (const auto& field : *headers) {
      FIRN_ASSERT(std::string_view(field.value()).find_first_of("\r\n") == std::string_view::npos);
    }
  }
}

void read_policy(std::string_view json) {
  const FormHead form{.fields = {{"key", "k"}, {"content-type", "a,b"}, {"policy", to_base64(json)}}};
  if (const auto lengths = check_form_policy(form, "b", 0)) FIRN_ASSERT(lengths->bytes_max <= objects::kPutBytesMax);
}

void read_documents(std::string_view text) {
  const Accounts accounts;
  if (const auto parsed = parse_acl_document(text, accounts)) {
    const auto again = parse_acl_document(write_acl_document(parsed->acl, "", accounts), accounts);
    FIRN_ASSERT(again && again->acl.grants.size() == parsed->acl.grants.size());
  }
  if (const auto stored = parse_public_block(text)) {
    FIRN_ASSERT(parse_public_block(render_public_block(*stored).value()).value() == *stored);
  }
  if (const auto stored = parse_ownership_controls(text)) {
    FIRN_ASSERT(parse_ownership_controls(render_ownership_controls(*stored).value()).value() == *stored);
  }
  // The same bytes as a damaged stored value.
  if (const auto acl = decode_acl(text, "")) FIRN_ASSERT(!write_acl_document(*acl, "", accounts).empty());
}

}  // namespace
}  // namespace firn::gateway

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::gateway;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  read_form(input, "\r\n--b");
  if (const auto delimiter = form_delimiter(input.substr(0, input.find('\n')))) read_form(input, *delimiter);
  read_policy(input);
  read_documents(input);
  return 0;
}
