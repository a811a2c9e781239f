#pragma once

#include <parquet/exception.h>
#include <parquet/types.h>

namespace firn::iceberg::worker::rewriting {

/// Calls `visit` with a null pointer to Parquet's tag for the type, such as parquet::Int32Type.
template <class Visit>
void visit_physical(parquet::Type::type type, const Visit& visit) {
  switch (type) {
    case parquet::Type::BOOLEAN:
      return visit(static_cast<parquet::BooleanType*>(nullptr));
    case parquet::Type::INT32:
      return visit(static_cast<parquet::Int32Type*>(nullptr));
    case parquet::Type::INT64:
      return visit(static_cast<parquet::Int64Type*>(nullptr));
    case parquet::Type::INT96:
      return visit(static_cast<parquet::Int96Type*>(nullptr));
    case parquet::Type::FLOAT:
      return visit(static_cast<parquet::FloatType*>(nullptr));
    case parquet::Type::DOUBLE:
      return visit(static_cast<parquet::DoubleType*>(nullptr));
    case parquet::Type::BYTE_ARRAY:
      return visit(static_cast<parquet::ByteArrayType*>(nullptr));
    case parquet::Type::FIXED_LEN_BYTE_ARRAY:
      return visit(static_cast<parquet::FLBAType*>(nullptr));
    default:
      throw parquet::ParquetException("unknown physical type");
  }
}

}  // namespace firn::iceberg::worker::rewriting
