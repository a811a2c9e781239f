// Prints each expression whose temporaries the compiler copies bytewise or destroys twice, and then fails.
// g++ 12 does that in expressions that contain co_await (GCC bug 98401 and its relatives).
#include <coroutine>
#include <cstdio>
#include <initializer_list>

namespace {

int faults = 0, alive = 0;

/// Notices a copy of its bytes and a second destruction, as a std::string does by crashing.
struct Text {
  Text() { ++alive; }
  Text(const Text&) : Text() {}
  ~Text() {
    --alive;
    if (self != this) ++faults;
  }
  const Text* self = this;
};
struct Request {
  Text text;
  int number = 0;
};
struct Reply : std::suspend_never {
  Text await_resume() { return {}; }
};
struct Task {
  struct promise_type {
    Task get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() {}
  };
};

template <class T>
Reply send(T) {
  return {};
}
Reply view(const Request&) { return {}; }
Reply send_default(Request = {}) { return {}; }
Text make() { return {}; }

bool misbehaves(const char* statement, Task (*run)(bool, const Text&)) {
  faults = alive = 0;
  for (const bool flag : {false, true}) run(flag, Text());
  if (faults == 0 && alive == 0) return false;
  std::printf("  %s\n", statement);
  return true;
}

}  // namespace

#define MISBEHAVES(...) \
  misbehaves(#__VA_ARGS__, []([[maybe_unused]] bool flag, [[maybe_unused]] const Text& text) -> Task { __VA_ARGS__; })

int main() {
  int wrong = 0;
  wrong += MISBEHAVES(co_await send(Request{text, 1}));
  wrong += MISBEHAVES(co_await view({text, 1}));
  wrong += MISBEHAVES(co_await send_default());
  wrong += MISBEHAVES(Request made{co_await Reply{}, 1});
  wrong += MISBEHAVES(co_await send([text] {}));
  wrong += MISBEHAVES(co_await send([moved = make()] {}));
  wrong += MISBEHAVES(co_await send(flag ? Text(text) : make()));
  wrong += MISBEHAVES(Text chosen = flag ? co_await Reply{} : make());
  return wrong == 0 ? 0 : 1;
}
