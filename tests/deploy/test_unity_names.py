"""tools/dev/unity_names.py on small sources."""

import runpy

import pytest

from harness.server import REPOSITORY

TOOL = runpy.run_path(str(REPOSITORY / "tools/dev/unity_names.py"))


def private(text, after="", namespace="firn::gateway"):
    return f"namespace {namespace} {{\nnamespace {{\n{text}\n}}  // namespace\n{after}\n}}  // namespace {namespace}\n"


def faults(first, second, header=""):
    sources = {"a.cpp": TOOL["code_of"](first), "b.cpp": TOOL["code_of"](second)}
    return list(TOOL["faults"](sources, {"c.h": TOOL["code_of"](header)}))


@pytest.mark.parametrize(("first", "second"), [
    ("int name(int a) { return a; }", "long name(long a) {\n  return a;\n}"),
    ("constexpr int name = 1;", "constexpr std::chrono::seconds name{2};"),
    ("struct name {\n  int a;\n};", "enum class name : char { a };"),
    ("template <class T>\nResult<std::vector<T>> name(T a) {\n}", "[[nodiscard]] const Row* name() {\n}"),
    ("using name = A::Kind;", "using name = B::Kind;"),
    ("using events::name;", "using push::name;"),
])
def test_a_name_that_is_private_to_two_sources_is_found(first, second):
    assert faults(private(first), private(second)) == ["b.cpp:3: `name` is also private to a.cpp"]


@pytest.mark.parametrize("second", [
    private("int name();", namespace="firn::volume"),
    private("namespace b_test {\nint name();\n}  // namespace b_test"),
    private("struct Other {\n  int name();\n};"),
    private('// int name();\nconstexpr char kText[] = R"(\nint name() {\n)";'),
    private("", after="int Store::name() {\n}"),
])
def test_the_same_name_in_another_scope_or_in_text_is_no_fault(second):
    assert faults(private("int name();"), second) == []


def test_equal_aliases_may_repeat():
    assert faults(private("using boost::json::object;"), private("using json::object;")) == []


def test_a_private_function_may_not_capture_the_calls_of_a_public_one():
    header = "namespace firn {\nstd::string spelled(long number);\n}  // namespace firn\n"
    first = private("std::string spelled(int node) {\n}")
    assert faults(first, private("void run() { spelled(1); }"), header) == [
        "a.cpp:3: `spelled` hides or overloads the one in c.h"]
    assert faults(first, private("void run() { row.spelled(1); }"), header) == []
