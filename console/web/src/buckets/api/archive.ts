import { s3, s3Url } from "../../shared";
import { nameOf } from "../links";
import { hasStatus } from "./failures";

/** The server accepts 32 KiB for the request line and the headers, which include the cookies. */
const QUERY_BYTES_MAX = 16 << 10;
const TOO_LONG = "The selected names are too long for one download. Select fewer, or download the whole folder.";

/** Without names, it stands for the whole folder. */
export interface Archive {
  bucket: string;
  prefix: string;
  /** Objects and folders directly below the prefix. */
  names: string[];
}

function fileNameOf({ bucket, prefix, names }: Archive): string {
  const folder = names.length === 1 ? prefix + names.join() : prefix;
  return `${nameOf(folder.replace(/\/+$/, "")) || bucket}.zip`;
}

/** The browser saves the server's response itself, and would not show why it fails. So the server checks it first. */
export async function downloadArchive(archive: Archive): Promise<void> {
  const { bucket, prefix, names } = archive;
  const url = s3Url(bucket, undefined, { archive: "", prefix, name: names });
  if (url.length > QUERY_BYTES_MAX) throw new Error(TOO_LONG);
  await s3({ bucket, query: { archive: "check", prefix, name: names } }).catch((error: unknown) => {
    // A proxy may have a lower limit.
    throw hasStatus(error, 414, 431) ? new Error(TOO_LONG) : error;
  });
  Object.assign(document.createElement("a"), { href: url, download: fileNameOf(archive) }).click();
}
