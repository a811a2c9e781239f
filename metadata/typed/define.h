#pragma once

#include <type_traits>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/wire.h"
#include "typed/table.h"

/// Defines typed commands and queries. Each also needs its row in table.cpp.
///
///     extern const CommandType kDropNamespace = command_type<drop_namespace>(2, never_grows);
namespace firn::metadata {

/// Only for decltype: the request that a command's or query's function takes.
template <class Response, class State, class Request>
std::remove_cvref_t<Request> request_of(Result<Response> (*)(State&, Request));

inline bool always_grows(const std::any&) { return true; }
inline bool never_grows(const std::any&) { return false; }

/// `Apply` is `Result<C::Response> (Context&, const C&)`. When it fails, its changes are discarded.
template <auto Apply>
constexpr CommandType command_type(std::uint32_t level, bool (*grows)(const std::any&)) {
  using Request = decltype(request_of(Apply));
  const auto encode = [](const std::any& command) { return wire::encode(std::any_cast<const Request&>(command)); };
  const auto decode_and_apply = [](Context& context, std::string_view payload) -> Answer {
    Request command{};
    if (!wire::decode(payload, command)) return error(Errc::corrupt, "a typed command cannot be parsed");
    TRY_LET(typename Request::Response response, Apply(context, command));
    return AnswerValue(TypedResponse{std::move(response)});
  };
  return {&typeid(Request), level, grows, encode, decode_and_apply};
}

/// `Run` is `Result<Q::Response> (const Reader&, const Q&)`.
template <auto Run>
constexpr QueryType query_type(std::uint32_t level, Snapshot snapshot) {
  using Request = decltype(request_of(Run));
  const auto run = [](const Reader& state, const std::any& query) -> Result<TypedResponse> {
    TRY_LET(typename Request::Response response, Run(state, std::any_cast<const Request&>(query)));
    return TypedResponse{std::move(response)};
  };
  return {&typeid(Request), level, snapshot, run};
}

}  // namespace firn::metadata
