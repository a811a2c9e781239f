#pragma once

#include <string>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/client.h"
#include "firn/metadata/entry_value.h"

/// Small records in the metadata's configuration rows: docs/internals/formats/deletion-pause.md. Unlike entries, they
/// can be written at feature level 1 and on full drives. The last write wins.
namespace firn::jobs {

/// A missing record has its default values.
template <class Record>
Task<Record> load_record(metadata::Client& client, std::string name) {
  const Result<std::string> value = co_await client.find_config(name);
  if (value.code() == Errc::not_found) co_return Record();
  if (!value) co_return value.error();
  co_return metadata::decode_value<Record>(*value);
}

template <class Record>
Task<> store_record(metadata::Client& client, std::string name, const Record& record) {
  return client.put_config(std::move(name), metadata::encode_value(record));
}

}  // namespace firn::jobs
