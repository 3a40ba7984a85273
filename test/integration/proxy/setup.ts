import { ensureDocker } from '../../../lab/host/engine.ts';
import { ensureImages } from '../../../lab/host/images.ts';
import { images } from '../../../lab/settings.ts';

/**
 * Fetches the proxy images before the first test, because that can take longer than a test's
 * timeout.
 */
export async function setup(): Promise<void> {
  const log = (line: string) => process.stderr.write(`images: ${line}\n`);
  await ensureDocker(log);
  await ensureImages(log);
  await ensureImages(log, undefined, images.pebble);
}
