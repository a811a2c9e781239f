#define FIRN_MD5_LANES 4
#include "md5_kernel_body.h"

namespace firn {

const Md5Kernel kMd5Avx512Four = {kLanes, 1, blocks};

}  // namespace firn
