#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/metadata_file.h"

namespace firn::iceberg {

/// A validated Iceberg view metadata document. Unknown members are kept. Threads and errors are as for TableMetadata.
class ViewMetadata {
 public:
  /// Reads a metadata file, plain or gzip.
  static Result<ViewMetadata> parse(std::string_view file);
  /// Builds a new view from a CreateViewRequest.
  static Result<ViewMetadata> create(const boost::json::object& request, const Creation& creation);

  /// Checks the requirements of a commit.
  Result<> check(const boost::json::array& requirements) const;
  /// Applies the updates of a commit. Returns nothing if they change nothing.
  Result<std::optional<ViewMetadata>> apply(const boost::json::array& updates, UnixMs now) const;

  std::string_view uuid() const;
  /// Has no trailing slash.
  std::string_view location() const;
  std::optional<std::string_view> property(std::string_view name) const;

  const boost::json::object& json() const { return document_; }
  std::string serialize() const;

 private:
  explicit ViewMetadata(boost::json::object document) : document_(std::move(document)) {}

  boost::json::object document_;
};

}  // namespace firn::iceberg
