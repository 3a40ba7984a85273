import { cp } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Copies an example app to a directory, with a compose file for `covey app deploy`: one that has a
 * CADDYFILE, the network cluster_default and covey's volume driver.
 */
export async function copyExampleWithCaddyfile(name: string, directory: string): Promise<void> {
  for (const parent of ['../../examples', 'caddyfile-examples'])
    await cp(join(import.meta.dirname, parent, name), directory, { recursive: true });
}
