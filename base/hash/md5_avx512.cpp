#define FIRN_MD5_LANES 16
#include "md5_kernel_body.h"

namespace firn {

const Md5Kernel kMd5Avx512 = {kLanes, 9, blocks};

}  // namespace firn
