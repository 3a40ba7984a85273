import { relative } from 'node:path';
import type { Reporter, TestModule } from 'vitest/node';
import { root } from '../../lab/settings.ts';
import { recordDuration } from './durations.ts';

/** Records the duration of each passed file, hooks included. Vitest requires a default class. */
export default class DurationReporter implements Reporter {
  onTestModuleEnd(module: TestModule): void {
    if (module.state() !== 'passed') return;
    recordDuration(relative(root, module.moduleId), module.diagnostic().duration / 1000);
  }
}
