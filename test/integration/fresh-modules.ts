// The integration test files share their workers, so that each worker loads the npm packages only once.
// Each file still gets its own instances of covey's modules and of the test helpers.
import { afterAll, vi } from 'vitest';

vi.resetModules();

afterAll(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});
