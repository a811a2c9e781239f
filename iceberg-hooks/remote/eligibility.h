#pragma once

#include "firn/base/result.h"
#include "firn/iceberg/remote_catalogs.h"

/// Decides whether Firn may maintain a table of a remote catalog. Errc::unprocessable, with the reason, if not.
namespace firn::iceberg::remote {

/// The bucket that holds the table's location and its current metadata file, or else its manifest list. The table must
/// not write into the location of a table of the built-in catalog.
Task<metadata::Bucket> find_home(objects::Store& store, const TableVersion& table);

/// Reads the metadata file, which must describe this table. A name like v1.metadata.json proves nothing by itself.
Task<> check_metadata_file(Runtime& runtime, objects::Store& store, const metadata::Bucket& bucket,
                           const TableVersion& table);

}  // namespace firn::iceberg::remote
