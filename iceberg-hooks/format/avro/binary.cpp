#include "avro/binary.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <limits>

namespace firn::iceberg::avro {
namespace {

static_assert(std::endian::native == std::endian::little, "add byte swaps before porting");

constexpr char kTruncated[] = "a value extends past the end of the data";

template <class T>
T load(std::string_view bytes) {
  T value{};
  if (bytes.size() == sizeof value) std::memcpy(&value, bytes.data(), sizeof value);
  return value;
}

template <class T>
void store(std::string& out, T value) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

}  // namespace

void Decoder::fail(const char* why) {
  if (!failure_) failure_ = why;
  rest_.remove_prefix(rest_.size());
}

bool Decoder::truncated() const { return failure_ == kTruncated; }

std::int64_t Decoder::read_wide_long() {
  constexpr std::size_t kBytesMax = 10;  // The last one holds a single bit.
  std::uint64_t zigzag = 0;
  for (std::size_t i = 0; i < rest_.size(); ++i) {
    const auto byte = static_cast<std::uint8_t>(rest_[i]);
    if (i + 1 == kBytesMax && byte > 1) return fail("an integer exceeds 64 bits"), 0;
    zigzag |= std::uint64_t{byte & 0x7fU} << (7 * i);
    if (byte >= 0x80) continue;
    rest_.remove_prefix(i + 1);
    return static_cast<std::int64_t>((zigzag >> 1) ^ (0 - (zigzag & 1)));
  }
  return fail(kTruncated), 0;
}

bool Decoder::read_boolean() {
  const auto byte = load<std::uint8_t>(read_fixed(1));
  if (byte > 1) fail("a boolean is neither 0 nor 1");
  return byte == 1;
}

double Decoder::read_real(Kind kind) {
  if (kind == Kind::float32) return static_cast<double>(load<float>(read_fixed(sizeof(float))));
  return load<double>(read_fixed(sizeof(double)));
}

std::string_view Decoder::read_fixed(std::uint64_t size_bytes) {
  if (size_bytes > rest_.size()) {
    fail(static_cast<std::int64_t>(size_bytes) < 0 ? "a length is negative" : kTruncated);
    return {};
  }
  const std::string_view bytes = rest_.substr(0, size_bytes);
  rest_.remove_prefix(size_bytes);
  return bytes;
}

const Type& Decoder::read_branch(const Type& type) {
  static const Type kNull{.zero_width = true};
  if (type.kind != Kind::union_of) return type;
  const auto index = static_cast<std::uint64_t>(read_long());
  if (index < type.branches.size()) return *type.branches[index];
  fail("a union index is out of range");
  return kNull;
}

std::uint64_t Decoder::read_count() {
  const std::int64_t count = read_long();
  if (count >= 0) return static_cast<std::uint64_t>(count);
  read_long();  // The block's size in bytes.
  return 0 - static_cast<std::uint64_t>(count);
}

// A block's stated size is not used to jump: other readers may ignore it, and all must see the same next field.
void Decoder::skip_items(const Type& type) {
  const bool keyed = type.kind == Kind::map;
  while (std::uint64_t count = read_count()) {
    if (!keyed && type.items->zero_width) continue;
    for (; count > 0 && !failure_; --count) {
      if (keyed) read_bytes();
      skip(*type.items);
    }
  }
}

void Decoder::skip(const Type& type) {
  if (type.zero_width) return;
  switch (type.kind) {
    case Kind::null:
      return;
    case Kind::boolean:
      return void(read_boolean());
    case Kind::int32:
    case Kind::int64:
    case Kind::enumeration:
      return void(read_long());
    case Kind::float32:
    case Kind::float64:
      return void(read_real(type.kind));
    case Kind::bytes:
    case Kind::string:
      return void(read_bytes());
    case Kind::fixed:
      return void(read_fixed(type.size));
    case Kind::array:
    case Kind::map:
      return skip_items(type);
    case Kind::union_of:
      return skip(read_branch(type));
    case Kind::record:
      // Named types can expand to billions of fields, so stop as soon as the input has ended.
      for (auto field = type.fields.begin(); field != type.fields.end() && !failure_; ++field) skip(*field->type);
      return;
  }
}

void Encoder::write_long(std::int64_t value) {
  auto zigzag = (static_cast<std::uint64_t>(value) << 1) ^ static_cast<std::uint64_t>(value >> 63);
  for (; zigzag >= 0x80; zigzag >>= 7) out_ += static_cast<char>(zigzag | 0x80);
  out_ += static_cast<char>(zigzag);
}

void Encoder::write_real(Kind kind, double value) {
  if (kind == Kind::float64) return store(out_, value);
  const auto narrow = static_cast<float>(value);
  if (value == value && static_cast<double>(narrow) != value) fail("a double does not fit a float");
  store(out_, narrow);
}

void Encoder::write_bytes(std::string_view bytes) {
  write_long(static_cast<std::int64_t>(bytes.size()));
  out_ += bytes;
}

void Encoder::write_null(const Type& type) {
  if (type.zero_width) return;
  const auto found = std::ranges::find(type.branches, Kind::null, &Type::kind);
  if (found == type.branches.end()) return fail("a required field has no value");
  write_long(found - type.branches.begin());
}

const Type& Encoder::write_branch(const Type& type) {
  const Type& branch = non_null(type);
  if (&branch != &type) write_long(std::ranges::find(type.branches, &branch) - type.branches.begin());
  return branch;
}

const Type& non_null(const Type& type) {
  for (const Type* branch : type.branches) {
    if (branch->kind != Kind::null) return *branch;
  }
  return type;
}

}  // namespace firn::iceberg::avro
