#include "firn/push/rules.h"
