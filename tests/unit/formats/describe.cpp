#include "describe.h"

#include <boost/core/demangle.hpp>
#include <stdexcept>

namespace firn::formats {
namespace {

constexpr std::string_view kIdentifierLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";

std::string last_identifier(std::string_view text) {
  text = text.substr(0, text.find_last_of(kIdentifierLetters) + 1);
  return std::string(text.substr(text.find_last_not_of(kIdentifierLetters) + 1));
}

/// The template arguments in a `signature`, which ends with "Values = {A, B<C, D>}]".
std::vector<std::string_view> arguments_of(std::string_view signature) {
  signature.remove_prefix(signature.find("Values = ") + std::string_view("Values = {").size());
  signature.remove_suffix(2);
  std::vector<std::string_view> arguments;
  std::size_t start = 0;
  int depth = 0;
  for (std::size_t at = 0; at < signature.size(); ++at) {
    const bool is_quoted = at > 0 && signature[at - 1] == '\'' && signature.substr(at + 1).starts_with('\'');
    if (is_quoted) continue;
    if (signature[at] == '<') ++depth;
    if (signature[at] == '>') --depth;
    if (signature[at] != ',' || depth != 0) continue;
    arguments.push_back(signature.substr(start, at - start));
    start = at + 2;
  }
  if (start < signature.size()) arguments.push_back(signature.substr(start));
  return arguments;
}

/// Leaves out the members that are zero, so that appending one changes nothing.
std::string struct_value(const std::vector<Described>& members) {
  std::string text;
  std::size_t number = 0;
  for (const Described& member : members) {
    ++number;
    if (!member.value.empty()) text += (text.empty() ? "{" : ", ") + std::to_string(number) + "=" + member.value;
  }
  return text.empty() ? text : text + "}";
}

}  // namespace

void Formats::add(std::string_view block, std::string_view line) {
  facts.insert({std::string(block), ""});
  facts.insert({std::string(block), std::string(line)});
}

bool Formats::begin(const std::string& block, const std::type_info& type) {
  const auto [known, is_new] = types_.emplace(block, &type);
  if (*known->second != type) throw std::logic_error("two types have the name of " + block);
  add(block, "");
  return is_new;
}

Described Formats::add_struct(const std::type_info& type, const void* value, const void* initial, const char* names,
                              std::span<const Member> members) {
  std::vector<Described> values, defaults;
  for (const Member& member : members) {
    const std::ptrdiff_t offset = static_cast<const char*>(member.address) - static_cast<const char*>(initial);
    defaults.push_back(member.describe(*this, member.address));
    values.push_back(member.describe(*this, static_cast<const char*>(value) + offset));
  }
  const std::string block = "struct " + name_of(type);
  if (begin(block, type)) {
    const std::vector<std::string_view> addresses = arguments_of(names);
    if (addresses.size() != members.size()) throw std::logic_error(std::string("unknown form of signature: ") + names);
    for (std::size_t index = 0; index < members.size(); ++index) {
      const Described& member = defaults[index];
      std::string line = std::to_string(index + 1) + " " + last_identifier(addresses[index]) + " " + member.type;
      if (member.value != member.initial) line += " = " + (member.value.empty() ? "0" : member.value);
      add(block, line);
    }
  }
  return {name_of(type), struct_value(values), struct_value(defaults)};
}

void Formats::add_enum(const std::type_info& type, const Described& underlying, const char* names) {
  const std::string block = "enum " + name_of(type);
  if (!begin(block, type)) return;
  add(block, "as " + underlying.type);
  const std::vector<std::string_view> values = arguments_of(names);
  if (values.size() != kEnumValues) throw std::logic_error(std::string("unknown form of signature: ") + names);
  for (std::size_t value = 0; value < values.size(); ++value) {
    // A value without an enumerator is written as a cast or as a number.
    if (values[value].starts_with('(') || values[value].find("::") == std::string_view::npos) continue;
    if (value + 1 == kEnumValues) throw std::logic_error(block + " needs a higher kEnumValues");
    const std::string name = last_identifier(values[value]);
    if (name != "kCount") add(block, std::to_string(value) + " " + name);
  }
}

std::string name_of(const std::type_info& type) {
  std::string name = boost::core::demangle(type.name());
  for (const std::string_view scope : {"firn::", "copy_"}) {
    for (std::size_t at = name.find(scope); at != std::string::npos; at = name.find(scope)) {
      name.erase(at, name.find("::", at) + 2 - at);
    }
  }
  return name;
}

Described describe_integer(bool is_signed, std::size_t bytes, std::int64_t value) {
  return {(is_signed ? "i" : "u") + std::to_string(8 * bytes), value == 0 ? "" : std::to_string(value)};
}

Described describe_pair(const Described& first, const Described& second) {
  return {"pair<" + first.type + ", " + second.type + ">", struct_value({first, second})};
}

Described describe_container(const char* kind, const Described& element) { return {kind + ("<" + element.type + ">")}; }

void add_element(Described& container, const Described& element) { container.value += "[" + element.value + "]"; }

void add_layout(Formats& formats, const std::type_info& type, std::size_t bytes,
                std::initializer_list<LaidOutMember> members) {
  const std::string block = "layout " + name_of(type);
  formats.begin(block, type);
  formats.add(block, std::to_string(bytes) + " end");
  for (const LaidOutMember& member : members) {
    formats.add(block, std::to_string(member.offset) + " " + member.name + " " + std::to_string(member.bytes));
  }
}

}  // namespace firn::formats
