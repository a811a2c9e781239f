#include "xxh3_kernel_body.h"

namespace firn {

const Xxh3Kernel kXxh3Baseline = {hash, reset, update, digest};

}  // namespace firn
