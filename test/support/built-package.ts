import { join } from 'node:path';
import { root } from '../../lab/settings.ts';

/** The npm package that `test/run.ts` has built and unpacked. Undefined if vitest runs directly. */
export const builtPackage = process.env.TEST_PACKAGE;

/** The CLI to test. The package's starts twice as fast as the one in the sources. */
export const cliPath = join(builtPackage ?? root, 'bin/covey');
