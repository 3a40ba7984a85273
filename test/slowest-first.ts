import type { TestSequencerConstructor } from 'vitest/node';
import { BaseSequencer } from 'vitest/node';

/** The slowest integration test files, longest first. */
const SLOW = [
  'cli/drill',
  'engine/actions/health',
  'consul/lock',
  'consul/cluster',
  'lease/keeper',
  'docker/tenant-isolation',
];

/**
 * Starts the slowest files first. Without timings from an earlier run, vitest starts with the
 * largest files, but the slowest files here are small and would delay the end of the run. Vitest
 * requires a class.
 */
export const SlowestFirst: TestSequencerConstructor = class extends BaseSequencer {
  override async sort(files: Parameters<BaseSequencer['sort']>[0]): ReturnType<BaseSequencer['sort']> {
    const rank = (path: string) => {
      const index = SLOW.findIndex((name) => path.endsWith(`/test/integration/${name}.test.ts`));
      return index < 0 ? SLOW.length : index;
    };
    return (await super.sort(files)).toSorted((a, b) => rank(a.moduleId) - rank(b.moduleId));
  }
};
