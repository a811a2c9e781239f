#include "firn/iceberg/parquet/offset_index.h"

#include "firn/base/try.h"
#include "firn/iceberg/parquet/fields.h"

namespace firn::iceberg::parquet {

Result<std::string> move_offset_index(std::string_view bytes, Region pages, std::int64_t new_offset) {
  using thrift::Type;
  TRY_LET(thrift::Value index, thrift::decode(bytes, 3));
  thrift::Value* const locations = index.find(offset_index::kPages, Type::list);
  if (!locations || locations->element != Type::record)
    return client_error(Errc::corrupt, "an offset index is invalid");
  Region rest = pages;
  for (thrift::Value& location : locations->items) {
    const Region page{location.integer(page_location::kOffset, Type::i64).value_or(0),
                      location.integer(page_location::kBytes, Type::i32).value_or(0)};
    if (!rest.contains(page)) return client_error(Errc::corrupt, "an offset index does not match its column chunk");
    rest = {page.end(), pages.end() - page.end()};
    location.set(page_location::kOffset, thrift::i64(page.offset - pages.offset + new_offset));
  }
  return thrift::encode(index);
}

}  // namespace firn::iceberg::parquet
