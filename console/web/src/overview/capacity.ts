import type { Status } from "./status";

export interface Capacity {
  /** Raw bytes, parity included, on the drives that are in and not draining. */
  used: number;
  total: number;
  /** An estimate of the object bytes that still fit. */
  roomForObjects: number;
}

export function capacityOf({ drives, erasure, growth }: Status): Capacity {
  let used = 0;
  // Drives on one file system each report its free space, which counts once.
  const freeByFileSystem = new Map<string, number>();
  for (const drive of drives) {
    const { capacity_bytes: capacity, allocated_bytes: allocated = 0 } = drive;
    if (capacity === undefined || drive.state !== "in" || drive.leaving || drive.for_metadata) continue;
    const key = drive.file_system === undefined ? `drive ${drive.drive}` : `${drive.node} ${drive.file_system}`;
    freeByFileSystem.set(key, Math.max(freeByFileSystem.get(key) ?? 0, capacity - allocated));
    used += allocated;
  }
  const total = [...freeByFileSystem.values()].reduce((sum, free) => sum + free, used);
  const usable = growth?.capacity_bytes ? (total * growth.usable_bytes) / growth.capacity_bytes : total;
  const [data = 1, parity = 0] = erasure.split("+").map(Number);
  return { used, total, roomForObjects: (Math.max(0, usable - used) * data) / (data + parity) };
}
