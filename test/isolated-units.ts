import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const UNIT_TESTS = 'test/unit';

/** Code that replaces modules, or that changes or reads the state of the process. */
const USES_GLOBAL_STATE =
  /\bvi\s*\.(mock|doMock|resetModules|stub\w+|useFakeTimers|setSystemTime|spyOn)\(|\buseVirtualTimers\(|\bprocess\.(env|exitCode|chdir)\b/;

/**
 * Returns the unit test files that need a process of their own. The others share their workers,
 * which halves the suite's duration because each module is imported only once.
 */
export function findIsolatedUnitTests(): string[] {
  const root = join(import.meta.dirname, '..');
  return readdirSync(join(root, UNIT_TESTS), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => `${UNIT_TESTS}/${path}`)
    .filter((path) => USES_GLOBAL_STATE.test(readFileSync(join(root, path), 'utf8')));
}
