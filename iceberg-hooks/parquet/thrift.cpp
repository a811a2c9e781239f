#include "firn/iceberg/parquet/thrift.h"

#include <algorithm>
#include <utility>

#include "firn/base/varint.h"

namespace firn::iceberg::thrift {
namespace {

constexpr std::uint64_t kLongList = 15;
constexpr int kFieldDeltaMax = 15;

bool is_boolean(Type type) { return type == Type::yes || type == Type::no; }
bool is_container(Type type) { return type >= Type::list && type <= Type::record; }

/// The first failure sticks and empties the input, which ends every loop. A null `out` skips the value.
class Decoder {
 public:
  Decoder(std::string_view bytes, int levels) : rest_(bytes), levels_(levels) {}
  const char* failure() const { return failure_; }

  void read(Type type, int depth, Value* out) {
    if (out) out->type = type;
    if (!is_container(type)) return read_scalar(type, out);
    if (depth > kDepthMax) return fail("Thrift nesting is too deep");
    const std::string_view before = rest_;
    Value* const expanded = depth <= levels_ && type != Type::map ? out : nullptr;
    if (type == Type::record) {
      read_record(depth, expanded);
    } else if (type == Type::map) {
      read_map(depth);
    } else {
      read_list(depth, expanded);
    }
    if (out && !expanded && !failure_) {
      out->encoded = true;
      out->bytes = before.substr(0, before.size() - rest_.size());
    }
  }

 private:
  void fail(const char* why) {
    if (!failure_) failure_ = why;
    rest_ = {};
  }
  std::string_view take(std::uint64_t count) {
    if (count > rest_.size()) fail("Thrift data is truncated");
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::uint8_t byte() {
    const std::string_view taken = take(1);
    return taken.empty() ? 0 : static_cast<std::uint8_t>(taken.front());
  }
  std::uint64_t varint() {
    std::uint64_t value = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      const std::uint64_t next = byte();
      if (shift == 63 && next > 1) break;
      value |= (next & 0x7f) << shift;
      if (next < 0x80) return value;
    }
    fail("a Thrift integer is out of range");
    return 0;
  }
  std::int64_t zigzag(int bits) {
    const std::uint64_t value = varint();
    if (bits < 64 && value >> bits != 0) fail("a Thrift integer is out of range");
    return failure_ ? 0 : static_cast<std::int64_t>(value >> 1) ^ -static_cast<std::int64_t>(value & 1);
  }
  Type type_of(unsigned nibble) {
    if (nibble != 0 && nibble <= static_cast<unsigned>(Type::uuid)) return static_cast<Type>(nibble);
    fail("a Thrift type is unknown");
    return Type::i8;
  }
  Value* add_item(Value* parent) {
    if (!parent) return nullptr;
    if (++values_ > kValuesMax) fail("Thrift data has too many values");
    return &parent->items.emplace_back();
  }

  void read_scalar(Type type, Value* out) {
    std::int64_t number = 0;
    std::string_view bytes;
    if (type <= Type::i8) {
      number = byte();  // A boolean takes a byte, except as a field.
    } else if (type <= Type::i64) {
      number = zigzag(16 << (static_cast<int>(type) - static_cast<int>(Type::i16)));
    } else if (type == Type::binary) {
      bytes = take(varint());
    } else {
      bytes = take(type == Type::real ? 8 : 16);
    }
    if (!out) return;
    out->number = number;
    if (!bytes.empty()) out->bytes = bytes;
  }

  void read_record(int depth, Value* out) {
    std::int64_t id = 0;
    for (unsigned header = byte(); header != 0; header = byte()) {
      const Type type = type_of(header & 15);
      id = header >> 4 == 0 ? zigzag(16) : id + (header >> 4);
      if (!std::in_range<std::int16_t>(id)) return fail("a Thrift field id is out of range");
      Value* const field = add_item(out);
      if (field) {
        field->type = type;
        field->id = static_cast<std::int16_t>(id);
      }
      if (!is_boolean(type)) read(type, depth + 1, field);
    }
    if (!out) return;
    std::vector<Value>& fields = out->items;
    if (!std::ranges::is_sorted(fields, {}, &Value::id)) std::ranges::sort(fields, {}, &Value::id);
    if (std::ranges::adjacent_find(fields, {}, &Value::id) != fields.end()) fail("a Thrift field is repeated");
  }

  void read_list(int depth, Value* out) {
    const unsigned header = byte();
    const std::uint64_t count = header >> 4 == kLongList ? varint() : header >> 4;
    // Some writers give an empty list no element type.
    const Type element = header == 0 ? Type::record : type_of(header & 15);
    if (out) out->element = element;
    for (std::uint64_t i = 0; i < count && !failure_; ++i) read(element, depth + 1, add_item(out));
  }

  void read_map(int depth) {
    const std::uint64_t count = varint();
    if (count == 0) return;
    const unsigned types = byte();
    for (std::uint64_t i = 0; i < count && !failure_; ++i) {
      read(type_of(types >> 4), depth + 1, nullptr);
      read(type_of(types & 15), depth + 1, nullptr);
    }
  }

  std::string_view rest_;
  const int levels_;
  std::size_t values_ = 0;
  const char* failure_ = nullptr;
};

void append_header(std::string& out, std::uint64_t high, Type type) {
  out += static_cast<char>(high << 4 | static_cast<std::uint64_t>(type));
}

void append(std::string& out, const Value& value);

void append_record(std::string& out, const Value& record) {
  int previous = 0;
  for (const Value& field : record.items) {
    const int delta = field.id - previous;
    const bool is_short = delta > 0 && delta <= kFieldDeltaMax;
    append_header(out, is_short ? static_cast<std::uint64_t>(delta) : 0, field.type);
    if (!is_short) append_zigzag(out, field.id);
    if (!is_boolean(field.type)) append(out, field);
    previous = field.id;
  }
  out += '\0';
}

void append(std::string& out, const Value& value) {
  if (value.encoded || value.type == Type::real || value.type == Type::uuid) {
    out += value.bytes;
  } else if (value.type <= Type::i8) {
    out += static_cast<char>(value.number);
  } else if (value.type <= Type::i64) {
    append_zigzag(out, value.number);
  } else if (value.type == Type::binary) {
    append_varint(out, value.bytes.size());
    out += value.bytes;
  } else if (value.type == Type::record) {
    append_record(out, value);
  } else {
    append_header(out, std::min<std::uint64_t>(value.items.size(), kLongList), value.element);
    if (value.items.size() >= kLongList) append_varint(out, value.items.size());
    for (const Value& item : value.items) append(out, item);
  }
}

}  // namespace

const Value* Value::find(std::int16_t field, Type wanted) const {
  const auto found = std::ranges::lower_bound(items, field, {}, &Value::id);
  return found != items.end() && found->id == field && found->type == wanted ? &*found : nullptr;
}

Value* Value::find(std::int16_t field, Type wanted) {
  const Value* const found = std::as_const(*this).find(field, wanted);
  return found ? &items[static_cast<std::size_t>(found - items.data())] : nullptr;
}

std::optional<std::int64_t> Value::integer(std::int16_t field, Type wanted) const {
  const Value* const found = find(field, wanted);
  return found ? std::optional(found->number) : std::nullopt;
}

Value& Value::set(std::int16_t field, Value value) {
  value.id = field;
  const auto at = std::ranges::lower_bound(items, field, {}, &Value::id);
  if (at != items.end() && at->id == field) {
    *at = std::move(value);
  } else {
    items.insert(at, std::move(value));
  }
  return *this;
}

void Value::erase(std::int16_t field) {
  std::erase_if(items, [field](const Value& item) { return item.id == field; });
}

Value list_of(Type element, std::vector<Value> items) {
  return {.type = Type::list, .element = element, .items = std::move(items)};
}

Value packed(const Value& record) { return {.encoded = true, .bytes = encode(record)}; }

Result<Value> decode(std::string_view bytes, int levels) {
  Decoder decoder(bytes, levels);
  Value record;
  decoder.read(Type::record, 1, &record);
  if (decoder.failure()) return client_error(Errc::corrupt, decoder.failure());
  return record;
}

std::string encode(const Value& record) {
  std::string out;
  append(out, record);
  return out;
}

void append_zigzag(std::string& out, std::int64_t value) {
  append_varint(out, static_cast<std::uint64_t>(value) << 1 ^ static_cast<std::uint64_t>(value >> 63));
}

}  // namespace firn::iceberg::thrift
