import { defineConfig } from 'vitest/config';
import { findIsolatedUnitTests } from './test/isolated-units.ts';
import { SlowestFirst } from './test/slowest-first.ts';

/**
 * The end-to-end tests that `npm test` runs. The others would make it too slow and run in `npm run
 * test:full`.
 */
const CHOSEN = ['up/up', 'deploy', 'move', 'backup-contents', 'automatic-takeover', 'inherited', 'drill'].map(
  (name) => `test/e2e/${name}.test.ts`,
);

/**
 * The slowest integration tests, for code that other tests also cover. `npm test` skips them with
 * `--mode=short`, unless it is given file names.
 */
const LONG = [
  'handlers/backups/restic/full-store',
  'handlers/backups/contents/images',
  'handlers/backups/restic/locks',
  'handlers/backups/restic/restic',
  'handlers/backups/restic/store-errors',
  'handlers/config/cli',
  'handlers/config/credentials',
  'handlers/config/failures',
  'handlers/disks/docker-cleanup',
  'handlers/disks/scrub',
  'handlers/replicas/change',
  'handlers/replicas/rebuild',
  'handlers/events/webhooks/email',
  'handlers/nodes/recovery',
  'handlers/nodes/voters',
  'cli/access',
  'cli/app',
  'cli/cluster',
  'cli/recover',
  'cli/clusters',
  'cli/import',
  'cli/drain',
  'cli/node-loss',
  'cli/drill',
  'cli/event',
  'cli/examples',
  'cli/grow',
  'cli/firewall',
  'cli/json',
  'cli/lists',
  'cli/login',
  'cli/push',
  'cli/restore-all',
  'cli/short-names',
  'cli/snapshots',
  'cli/start-failure',
  'cli/ui',
  'cli/up',
  'consul/closing',
  'consul/forgotten-server',
  'consul/rejoin',
  'docker/compose/strict-build',
  'dns/rfc2136',
  'dns/lexicon',
  'dns/records',
  'dns/floating-ip',
  'git/git-lfs',
  'git/git-reproducible',
  'git/git-servers',
  'docker/log-lines',
  'docker/service-dns',
  'handlers/follow/follow',
  'handlers/apps/migrate',
  'handlers/apps/rollback',
  'handlers/tenants/tenant',
  'handlers/backups/create-backup',
  'handlers/backups/cluster-backup',
  'handlers/backups/other-names',
  'handlers/replicas/goal',
  'handlers/backups/restore-architecture',
  'handlers/backups/verification/verify',
  'handlers/backups/store/upkeep',
  'peer/busy-peers',
  'peer/check',
  'peer/cli',
  'peer/completion',
  'handlers/doctor/doctor',
  'handlers/containers/exec',
  'handlers/containers/exec-errors',
  'handlers/follow/follow-hooks',
  'peer/image',
  'handlers/images/image-transfers',
  'handlers/import/data',
  'handlers/import/image-stores',
  'handlers/containers/logs',
  'peer/package',
  'handlers/metrics/alerts',
  'handlers/push/push',
  'handlers/push/upload',
  'handlers/releases/releases',
  'peer/stand-by',
  'engine/actions/health',
  'engine/stop-undone',
  'proxy/applier-restart',
  'proxy/balance-drain',
  'proxy/balance-tls',
  'proxy/cluster-settings',
  'proxy/drill',
  'proxy/hold-bodies',
  'proxy/hold-certificates',
  'proxy/hold-checks',
  'proxy/hold-drain',
  'proxy/hold-ports',
  'proxy/hold-rename',
  'proxy/hold-slow',
  'proxy/hold-streams',
  'proxy/ipv6',
  'proxy/long-lived-connections',
  'proxy/node-tls',
  'proxy/outage-page',
  'proxy/pacing',
  'proxy/protection',
  'proxy/relay',
  'proxy/replicas',
  'proxy/shipped-caddy',
  'proxy/stream-names',
  'proxy/wildcard-certificates',
  'proxy/wildcards',
  'ui/drill',
  'volumes/transfer-parts',
].map((name) => `test/integration/${name}.test.ts`);

const ISOLATED_UNITS = findIsolatedUnitTests();

export default defineConfig(({ mode }) => ({
  test: {
    sequence: { sequencer: SlowestFirst },
    projects: [
      {
        test: {
          name: 'unit',
          include: ['test/unit/**/*.test.ts'],
          exclude: ISOLATED_UNITS,
          isolate: false,
          testTimeout: 30_000,
          maxWorkers: 2, // On two cores, vitest would default to one worker.
        },
      },
      { test: { name: 'unit-isolated', include: ISOLATED_UNITS, testTimeout: 30_000, maxWorkers: 2 } },
      {
        test: {
          name: 'integration',
          include: ['test/integration/**/*.test.ts'],
          exclude: ['test/integration/proxy/**', ...(mode === 'short' ? LONG : [])],
          testTimeout: 120_000,
          hookTimeout: 300_000,
          maxWorkers: 2, // These tests spend about half of their time waiting.
        },
      },
      // These tests listen on the fixed ports that apps specify, so their files run one at a time.
      // They can run in parallel with the other integration tests.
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
