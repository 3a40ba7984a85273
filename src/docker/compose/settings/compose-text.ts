import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readReleaseFile } from '../release-files.ts';

const MAX_COMPOSE_FILE_BYTES = 1024 * 1024;

/** The two bytes of a UTF-16 byte order mark, decoded as UTF-8. */
const MISREAD_BYTE_ORDER_MARK = '\uFFFD\uFFFD';

/**
 * Returns the text of a compose file, or undefined if it is missing. Like compose, it accepts UTF-16
 * with a byte order mark, which Windows PowerShell writes. Errors: as `readReleaseFile`.
 */
export async function readComposeText(
  root: string,
  file: string,
  isTenant: boolean,
): Promise<string | undefined> {
  const text = await readReleaseFile(root, file, MAX_COMPOSE_FILE_BYTES);
  // The tenant policy reads UTF-8, and must see the same text as the loader.
  if (isTenant || !text?.startsWith(MISREAD_BYTE_ORDER_MARK)) return text;
  const bytes = await readFile(join(root, file));
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)];
  return encoding === undefined ? text : new TextDecoder(encoding).decode(bytes);
}
