import { relative } from 'node:path';
import type { TestSequencerConstructor } from 'vitest/node';
import { BaseSequencer } from 'vitest/node';
import durations from './sharding/durations.json' with { type: 'json' };

const SECONDS_BY_FILE: Record<string, number> = durations;

/**
 * Starts the slowest integration test files first. Without timings from an earlier run, vitest starts
 * with the largest files, but some slow files are small and would delay the end of the run. Vitest
 * requires a class.
 */
export const SlowestFirst: TestSequencerConstructor = class extends BaseSequencer {
  override async sort(files: Parameters<BaseSequencer['sort']>[0]): ReturnType<BaseSequencer['sort']> {
    const secondsOf = (path: string) => {
      const file = relative(this.ctx.config.root, path);
      return file.startsWith('test/integration/') ? (SECONDS_BY_FILE[file] ?? 0) : 0;
    };
    return (await super.sort(files)).toSorted((a, b) => secondsOf(b.moduleId) - secondsOf(a.moduleId));
  }
};
