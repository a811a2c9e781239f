#pragma once

#include <optional>
#include <string>

#include "avro/container.h"
#include "firn/base/try.h"
#include "manifest/columns.h"

namespace firn::iceberg {

/// Reads the records of a container file as structs.
template <class Record>
class RecordReader {
 public:
  explicit RecordReader(Projection projection)
      : container(projection == Projection::all ? avro::Schema::Definitions::keep : avro::Schema::Definitions::drop,
                  {}),
        projection_(projection) {}

  Result<std::optional<Record>> next() {
    TRY_LET(avro::Decoder* const in, container.next());
    std::optional<Record> record;
    if (in) read_value(*in, container.schema()->root(), projection_, record.emplace());
    TRY(container.check_record());
    return record;
  }

  /// Also rejects a file of another kind that has no records.
  Result<> finish() const {
    TRY(container.finish());
    const auto& fields = avro::non_null(container.schema()->root()).fields;
    const auto is_first_column = [](const avro::Field& field) {
      return find_column<Record>(field) == Columns<Record>::kColumns.data();
    };
    if (std::ranges::any_of(fields, is_first_column)) return Unit{};
    return client_error(Errc::corrupt, "the Avro schema lacks a required Iceberg field");
  }

  avro::ContainerReader container;

 private:
  Projection projection_;
};

inline Error unwritable(std::string_view why) {
  return client_error(Errc::invalid_argument, "cannot write the manifest or manifest list: " + std::string(why));
}

inline Result<> check_format_version(int version) {
  if (version < 1 || version > 3) return unwritable("the format version must be 1, 2 or 3");
  return Unit{};
}

/// Appends a record, or nothing if it does not fit the schema.
template <class Record>
Result<> write_record(avro::ContainerWriter& container, const avro::Schema& schema, const Record& record) {
  std::string encoded;
  avro::Encoder out(encoded);
  write_value(out, schema.root(), record);
  if (out.failure()) return unwritable(out.failure());
  return container.add(encoded);
}

}  // namespace firn::iceberg
