// Any body of an IAM or STS request is rejected, or yields parameters within the limits.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "actions.h"
#include "firn/base/assert.h"
#include "form.h"
#include "xml_writer.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::iam_api;
  auto form = Form::parse({reinterpret_cast<const char*>(data), size});
  if (!form) return 0;
  if (const auto tags = form->tags()) FIRN_ASSERT(tags->size() <= kTagsMax);
  if (const auto arns = form->list("PolicyArns", ".arn")) FIRN_ASSERT(arns->size() <= kFormFieldsMax);
  if (const auto items = form->number("MaxItems", 1, 1000, 100)) FIRN_ASSERT(*items >= 1 && *items <= 1000);

  const std::string name = form->text("Action");
  XmlWriter xml;
  xml.text("A", name);
  FIRN_ASSERT(xml.written().find('<', 1) == xml.written().size() - std::string_view("</A>").size());

  const Action* const action = find_action(name);
  if (action == nullptr || !form->restrict_to(action->parameters)) return 0;
  FIRN_ASSERT(!form->has("Action"));
  const std::string path = form->text("Path", "/");
  FIRN_ASSERT(path.starts_with('/') && path.ends_with('/'));
  return 0;
}
