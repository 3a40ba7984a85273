import { defineConfig } from 'vitest/config';
import { SlowestFirst } from './test/slowest-first.ts';

/**
 * End-to-end tests that `npm test` runs; the others take longer than it may, and are for `npm run
 * test:full`.
 */
const CHOSEN = [
  ...['deploy', 'automatic-takeover', 'inherited', 'drill', 'tenants'],
  'databases/postgres',
].map((name) => `test/e2e/${name}.test.ts`);

/** What takes longest of the others, beside tests of the same parts: for `test:full` too. */
const LONG = [
  'backups/images',
  'backups/restic',
  'cli/clusters',
  'cli/drain',
  'cli/drill',
  'cli/json',
  'cli/lists',
  'cli/login',
  'cli/ui',
  'docker/git/git-lfs',
  'docker/git/git-servers',
  'docker/own-names',
  'handlers/apps/tenant',
  'handlers/backups/backup',
  'handlers/backups/cluster',
  'handlers/backups/prove',
  'peer/check',
  'peer/cli',
  'peer/completion',
  'peer/follow-hooks',
  'peer/images/images',
  'peer/package',
  'plan/stop-undone',
  'proxy/drill',
  'proxy/hold-bodies',
  'proxy/hold-checks',
  'proxy/hold-ports',
  'proxy/replicas',
  'ui/drill',
  'volumes/transfer-parts',
].map((name) => `test/integration/${name}.test.ts`);

export default defineConfig({
  test: {
    sequence: { sequencer: SlowestFirst },
    projects: [
      {
        test: {
          name: 'unit',
          include: ['test/unit/**/*.test.ts'],
          testTimeout: 30_000,
          maxWorkers: 2, // of two processors vitest would leave one to itself
        },
      },
      {
        test: {
          name: 'integration',
          include: ['test/integration/**/*.test.ts'],
          exclude: ['test/integration/proxy/**', ...LONG],
          testTimeout: 120_000,
          hookTimeout: 300_000,
          maxWorkers: 2, // they wait as much as they work
        },
      },
      // They listen on the ports that apps name, so one file at a time; beside the others, which do
      // not.
      {
        test: {
          name: 'proxies',
          include: ['test/integration/proxy/**/*.test.ts'],
          exclude: LONG,
          globalSetup: 'test/integration/proxy/setup.ts',
          testTimeout: 120_000,
          hookTimeout: 300_000,
          fileParallelism: false,
        },
      },
      {
        test: {
          name: 'e2e',
          include: CHOSEN,
          globalSetup: 'test/e2e/setup.ts',
          testTimeout: 300_000,
          hookTimeout: 600_000,
          fileParallelism: false,
        },
      },
      {
        test: {
          name: 'full',
          include: ['test/{full,e2e}/**/*.test.ts', ...LONG],
          exclude: CHOSEN,
          globalSetup: 'test/e2e/setup.ts',
          testTimeout: 600_000,
          hookTimeout: 600_000,
          fileParallelism: false,
        },
      },
    ],
  },
});
