#define FIRN_MD5_LANES 2
#include "md5_kernel_body.h"

namespace firn {

const Md5Kernel kMd5ScalarTwo = {kLanes, 2, blocks};

}  // namespace firn
