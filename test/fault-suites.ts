// The suites of `npm run test:faults`, which docs/design/testing.md describes.

/** Files below `test`, without `.test.ts`. */
interface FaultSuite {
  /** The files that only this command runs. */
  soaks?: string[];
  /** The files of which `npm run test:full` runs some or all cases. */
  shared?: string[];
}

const DATABASES = 'e2e/databases/faults';

const SUITES: Record<string, FaultSuite> = {
  apps: { soaks: ['full/faults'] },
  nodes: { soaks: ['full/node-loss/random-faults'] },
  power: { shared: ['full/power-cuts/power-cuts'] },
  matrix: { shared: ['full/matrix', 'full/situations'] },
  acceptance: { soaks: ['e2e/acceptance/acceptance'] },
  degraded: { soaks: ['full/degraded/degraded'] },
  broken: {
    soaks: ['full/broken-machine/matrix', 'full/broken-machine/paused-operations'],
    shared: ['full/broken-machine/broken-master'],
  },
  losses: { soaks: ['full/node-loss/two-losses'] },
  servers: { soaks: ['full/systemd/faults', 'full/systemd/upgrade-faults'] },
  incidents: {
    soaks: ['dead-node', 'email-sender', 'moves', 'ports'].map((name) => `full/incidents/${name}`),
  },
  conversion: { soaks: ['full/real-apps/postgres-faults'] },
  access: { soaks: ['full/up/random-access-leaks'], shared: ['full/up/random-access'] },
  events: { soaks: ['full/events'] },
  postgres: { soaks: [`${DATABASES}/postgres-leader`] },
  mariadb: { soaks: [`${DATABASES}/mariadb-leader`] },
  databases: {
    soaks: [
      'postgres-leader',
      'postgres-recovery',
      'mariadb-leader',
      'mariadb-recovery',
      'mariadb-joins',
    ].map((name) => `${DATABASES}/${name}`),
  },
};

const pathOf = (name: string): string => `test/${name}.test.ts`;

/** The files of each suite, by its name. */
export const FAULT_SUITES = new Map(
  Object.entries(SUITES).map(([name, { soaks = [], shared = [] }]) => [
    name,
    [...shared, ...soaks].map(pathOf),
  ]),
);

/** The files that `npm run test:full` omits. */
export const SOAKS = Object.values(SUITES).flatMap(({ soaks = [] }) => soaks.map(pathOf));
