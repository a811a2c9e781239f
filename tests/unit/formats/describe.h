#pragma once

#include <any>
#include <array>
#include <boost/pfr/core.hpp>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <typeinfo>
#include <utility>
#include <vector>

#include "facts.h"
#include "firn/metadata/wire.h"

/// Describes types as the compiler sees them: the number, name, type and default of each member, and the value of each
/// enumerator. These decide the bytes that wire.h writes. Names come from __PRETTY_FUNCTION__ of g++ or clang.
namespace firn::formats {

/// Enumerators are looked for among the values below this.
inline constexpr std::size_t kEnumValues = 256;

/// A value and its type, as text. The text of a zero, and of an empty string, list or optional, is empty.
struct Described {
  std::string type, value;
  std::string initial;  ///< The text of a default-constructed value of the type.
};

class Formats {
 public:
  struct Command {
    std::any value;
    std::uint32_t number = 0, level = 0;
  };

  struct Member {
    const void* address;
    Described (*describe)(Formats&, const void*);
  };

  void add(std::string_view block, std::string_view line);
  /// False if the type was begun before. Throws if another type has its name.
  bool begin(const std::string& block, const std::type_info& type);
  /// `initial` is a default-constructed struct. `names` is the `signature` of the addresses of its `members`.
  Described add_struct(const std::type_info& type, const void* value, const void* initial, const char* names,
                       std::span<const Member> members);
  /// `names` is the `signature` of the values from 0 on.
  void add_enum(const std::type_info& type, const Described& underlying, const char* names);

  Facts facts;
  std::vector<Command> commands;

 private:
  std::map<std::string, const std::type_info*> types_;
};

/// Defined in the source that generate.py writes.
void add_product(Formats& formats);

/// The qualified name, without "firn::" and without the namespace of a copied declaration.
std::string name_of(const std::type_info& type);
Described describe_integer(bool is_signed, std::size_t bytes, std::int64_t value);
Described describe_pair(const Described& first, const Described& second);
/// An empty list or optional.
Described describe_container(const char* kind, const Described& element);
void add_element(Described& container, const Described& element);

template <class T>
inline const T kDefault{};

/// clang 16 takes the address of a member as a template argument only inside a class.
template <class T>
struct Address {
  const T* member;
};
template <class T>
Address(const T*) -> Address<T>;

template <auto... Values>
const char* signature() {
  return __PRETTY_FUNCTION__;
}

/// Counts upwards, which compiles much faster than `boost::pfr::tuple_size`. A wrong count fails in `tie_as_tuple`.
template <class T, class... Initialisers>
consteval std::size_t count_members() {
  using Any = boost::pfr::detail::ubiq_lref_constructor;
  if constexpr (requires { T{Initialisers{}..., Any{}}; }) {
    return count_members<T, Initialisers..., Any>();
  } else {
    return sizeof...(Initialisers);
  }
}

template <class T>
Described describe(Formats& formats, const T& value);

template <class T>
constexpr Formats::Member member_at(const T& member) {
  return {&member,
          [](Formats& formats, const void* value) { return describe(formats, *static_cast<const T*>(value)); }};
}

template <class T, std::size_t... Index>
Described describe_struct(Formats& formats, const T& value, std::index_sequence<Index...>) {
  namespace pfr = boost::pfr::detail;
  [[maybe_unused]] constexpr auto kMembers = pfr::tie_as_tuple(kDefault<T>, pfr::size_t_<sizeof...(Index)>{});
  static constexpr std::array<Formats::Member, sizeof...(Index)> kErased{
      member_at(pfr::sequence_tuple::get<Index>(kMembers))...};
  return formats.add_struct(typeid(T), &value, &kDefault<T>,
                            signature<Address{&pfr::sequence_tuple::get<Index>(kMembers)}...>(), kErased);
}

template <class T, std::size_t... Value>
const char* enumerator_names(std::index_sequence<Value...>) {
  return signature<static_cast<T>(Value)...>();
}

/// Adds the facts of a type and of all types in it. The cases are those of `wire::detail::write`.
template <class T>
Described describe(Formats& formats, const T& value) {
  using metadata::wire::detail::kIs;
  if constexpr (std::is_same_v<T, bool>) {
    return {"bool", value ? "true" : ""};
  } else if constexpr (std::is_integral_v<T>) {
    return describe_integer(std::is_signed_v<T>, sizeof(T), static_cast<std::int64_t>(value));
  } else if constexpr (std::is_enum_v<T>) {
    const Described number = describe(formats, static_cast<std::underlying_type_t<T>>(value));
    formats.add_enum(typeid(T), number, enumerator_names<T>(std::make_index_sequence<kEnumValues>()));
    return {name_of(typeid(T)), number.value};
  } else if constexpr (kIs<T, Id>) {
    return describe(formats, value.value);
  } else if constexpr (std::is_same_v<T, std::string>) {
    return {"string", value.empty() ? "" : '"' + value + '"'};
  } else if constexpr (std::is_same_v<T, Uuid>) {
    return {"uuid", value == Uuid{} ? "" : to_string(value)};
  } else if constexpr (kIs<T, std::optional>) {
    Described optional = describe_container("optional", describe(formats, kDefault<typename T::value_type>));
    if (value) add_element(optional, describe(formats, *value));
    return optional;
  } else if constexpr (kIs<T, std::vector>) {
    Described list = describe_container("list", describe(formats, kDefault<typename T::value_type>));
    for (std::size_t index = 0; index < value.size(); ++index) add_element(list, describe(formats, value[index]));
    return list;
  } else if constexpr (kIs<T, std::pair>) {
    return describe_pair(describe(formats, value.first), describe(formats, value.second));
  } else {
    return describe_struct(formats, value, std::make_index_sequence<count_members<T>()>());
  }
}

/// Also adds the name of a struct's entries, or the name and the response of a site call.
template <class T>
std::string add_type(Formats& formats) {
  const std::string name = describe(formats, kDefault<T>).type;
  if constexpr (requires { T::kKind; }) formats.add("struct " + name, "entry " + std::string(T::kKind));
  if constexpr (requires { T::kCall; }) {
    formats.add("struct " + name, "call " + std::string(T::kCall));
    if constexpr (requires { typename T::Response; }) {
      formats.add("struct " + name, "response " + add_type<typename T::Response>(formats));
    }
  }
  return name;
}

template <class T>
void add_command(Formats& formats, std::uint32_t number, std::uint32_t level) {
  formats.add("commands", std::to_string(number) + " " + add_type<T>(formats) + " level " + std::to_string(level));
  formats.commands.push_back({kDefault<T>, number, level});
}

struct LaidOutMember {
  const char* name;
  std::size_t offset, bytes;
};
void add_layout(Formats& formats, const std::type_info& type, std::size_t bytes,
                std::initializer_list<LaidOutMember> members);

template <class T>
void add_layout(Formats& formats, std::initializer_list<LaidOutMember> members) {
  add_layout(formats, typeid(T), sizeof(T), members);
}

}  // namespace firn::formats
