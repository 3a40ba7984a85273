import { defineConfig } from 'vitest/config';
import { SlowestFirst } from './test/slowest-first.ts';

/**
 * End-to-end tests that `npm test` runs; the others take longer than it may, and are for `npm run
 * test:full`.
 */
const CHOSEN = [
  'deploy',
  'move',
  'backup-contents',
  'automatic-takeover',
  'inherited',
  'drill',
  'databases/postgres',
].map((name) => `test/e2e/${name}.test.ts`);

/**
 * Integration tests that take longest, beside others of the same parts. `npm test` leaves them out,
 * by `--mode=short`, unless it is asked for files by their names.
 */
const LONG = [
  'backups/full-store',
  'backups/images',
  'backups/restic',
  'backups/store-errors',
  'cli/access',
  'cli/app',
  'cli/cluster',
  'cli/clusters',
  'cli/drain',
  'cli/drill',
  'cli/event',
  'cli/json',
  'cli/lists',
  'cli/login',
  'cli/push',
  'cli/restore-all',
  'cli/snapshots',
  'cli/start-failure',
  'cli/ui',
  'consul/closing',
  'consul/rejoin',
  'docker/compose/strict-build',
  'git/git-lfs',
  'git/git-same',
  'git/git-servers',
  'docker/log-lines',
  'docker/own-names',
  'handlers/apps/follow',
  'handlers/apps/rollback',
  'handlers/apps/tenant',
  'handlers/backups/backup',
  'handlers/backups/cluster',
  'handlers/backups/prove',
  'handlers/backups/upkeep',
  'peer/busy-peers',
  'peer/check',
  'peer/cli',
  'peer/completion',
  'peer/doctor',
  'peer/exec',
  'peer/follow-hooks',
  'peer/image',
  'peer/images/images',
  'peer/logs',
  'peer/package',
  'peer/push',
  'peer/releases',
  'peer/stand-by',
  'engine/actions/health',
  'engine/stop-undone',
  'proxy/applier-restart',
  'proxy/balance-drain',
  'proxy/balance-tls',
  'proxy/drill',
  'proxy/hold-bodies',
  'proxy/hold-certificates',
  'proxy/hold-checks',
  'proxy/hold-drain',
  'proxy/hold-ports',
  'proxy/hold-slow',
  'proxy/hold-streams',
  'proxy/ipv6',
  'proxy/lasting',
  'proxy/pacing',
  'proxy/replicas',
  'proxy/stream-names',
  'ui/acts',
  'ui/drill',
  'ui/many',
  'volumes/transfer-parts',
].map((name) => `test/integration/${name}.test.ts`);

export default defineConfig(({ mode }) => ({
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
          exclude: ['test/integration/proxy/**', ...(mode === 'short' ? LONG : [])],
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
          exclude: mode === 'short' ? LONG : [],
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
          include: ['test/{full,e2e}/**/*.test.ts'],
          exclude: CHOSEN,
          globalSetup: 'test/e2e/setup.ts',
          testTimeout: 600_000,
          hookTimeout: 600_000,
          fileParallelism: false,
        },
      },
    ],
  },
}));
