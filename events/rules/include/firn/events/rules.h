#pragma once

// SKELETON
