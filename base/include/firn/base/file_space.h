#pragma once

#include <cstdint>

#include "firn/base/ids.h"

/// Allocates disk blocks for an open file. Every call blocks, and returns 0 or an errno.
namespace firn {

/// fallocate(2). Returns EOPNOTSUPP if the file system or a seccomp filter does not offer it.
int fallocate_range(int file, ByteRange range);

/// The substitute for fallocate: writes zeros to every page of `range` that reads as zeros, then calls fsync. The
/// content of the file does not change, but a file that ends before the range does is extended. Unlike
/// posix_fallocate(3), it works with O_DIRECT. `range` must be page-aligned, and nobody else may write to it meanwhile.
int fill_holes(int file, ByteRange range);

}  // namespace firn
