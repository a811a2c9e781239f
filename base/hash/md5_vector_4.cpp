#define FIRN_MD5_LANES 4
#include "md5_kernel_body.h"

namespace firn {

const Md5Kernel kMd5VectorFour = {kLanes, 3, blocks};

}  // namespace firn
