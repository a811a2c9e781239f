#define FIRN_MD5_LANES 8
#include "md5_kernel_body.h"

namespace firn {

const Md5Kernel kMd5Avx2 = {kLanes, 5, blocks};

}  // namespace firn
