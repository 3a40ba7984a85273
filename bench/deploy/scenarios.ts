import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../../lab/run.ts';
import { NODES } from '../cutover/app.ts';
import type { StepTimes } from '../cutover/commands.ts';
import type { Scenario } from '../cutover/measure.ts';
import {
  provideDatabaseImage,
  type Shop,
  type ShopContext,
  startComposeShop,
  startCoveyShop,
} from './shop.ts';

/** The order within a round. Each comparison is between neighbors, or nearly so. */
export const SCENARIO_NAMES = [
  'compose',
  'up',
  'start-first',
  'broken',
  'quiet',
  'bare',
  'restart',
  'move',
] as const;
export type ScenarioName = (typeof SCENARIO_NAMES)[number];

export interface DeployScenario extends Scenario {
  /** Returns the time from the start of the last run until the new release served, in milliseconds. */
  servedAfterMs?(): number;
}

/** About as long as a deploy. */
const QUIET_MS = 5_000;

/** The least that a restart takes: the order of `depends_on`, and no wait for Docker's health check. */
const BARE_RESTART = `docker stop bench-compose-web-1; docker stop bench-compose-db-1; docker start bench-compose-db-1
until docker exec bench-compose-db-1 pg_isready -h 127.0.0.1; do :; done
docker start bench-compose-web-1`;

/** Starts the three copies of the project, and returns the scenarios that use them. */
export async function createScenarios(context: ShopContext): Promise<Record<ScenarioName, DeployScenario>> {
  const { signal } = context;
  await provideDatabaseImage();
  const plain = await startComposeShop(context);
  const shop = await startCoveyShop('benchshop', [], context);
  const sideBySide = await startCoveyShop('benchfirst', ['--start-first', 'web'], {
    ...context,
    mountedFiles: 0,
  });
  const [master, slave] = NODES;
  let isMoved = false;
  const moveTo = async (node: string) => {
    const steps = await shop.covey(['move', shop.name, '--to', node]);
    isMoved = node !== master;
    return steps;
  };
  const moveBack = async () => {
    if (isMoved) await moveTo(master);
  };
  // After `bare`, Compose would wait up to 30 s for the database's next health check.
  const waitUntilHealthy = () => plain.run('docker compose up --wait db');
  const composeUp = () => plain.run('docker compose up -d --build').then(() => []);
  return {
    compose: changeOneLine(plain, composeUp, signal, waitUntilHealthy),
    up: changeOneLine(shop, () => shop.covey(['up']), signal, moveBack),
    'start-first': changeOneLine(sideBySide, () => sideBySide.covey(['up']), signal),
    broken: {
      targets: sideBySide.targets,
      prepare: () => sideBySide.edit(`broken-${randomUUID()}`),
      run: () => sideBySide.covey(['up'], { mustFail: true }),
    },
    quiet: { targets: sideBySide.targets, run: () => pause(QUIET_MS, [], { signal }) },
    bare: {
      targets: plain.targets,
      run: () => plain.run(BARE_RESTART).then(() => []),
    },
    restart: { targets: shop.targets, run: () => shop.covey(['restart', shop.name]) },
    move: { targets: shop.targets, prepare: moveBack, run: () => moveTo(slave) },
  };
}

function changeOneLine(
  shop: Shop,
  deploy: () => Promise<StepTimes>,
  signal: AbortSignal,
  prepare?: () => Promise<void>,
): DeployScenario {
  let version = '';
  let servedAfterMs = Number.NaN;
  const waitUntilServed = async () => {
    const startedAt = performance.now();
    const describe = () => `The site does not serve version ${version}.`;
    await until(async () => (await shop.version()) === version || undefined, {
      timeout: 120_000,
      every: 50,
      signal,
      describe,
    });
    servedAfterMs = performance.now() - startedAt;
  };
  return {
    targets: shop.targets,
    prepare: async () => {
      await prepare?.();
      version = randomUUID();
      await shop.edit(version);
    },
    run: async () => (await Promise.all([deploy(), waitUntilServed()]))[0],
    servedAfterMs: () => servedAfterMs,
  };
}
