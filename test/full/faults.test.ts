import { writeFile } from 'node:fs/promises';
import { join as joinPath } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { STATE_DIR } from '../../lab/identity.ts';
import * as lab from '../../lab/lab.ts';
import { limited } from '../../lab/run.ts';
import { readIfExists } from '../../src/lib/files.ts';
import type { Problem } from '../../src/lib/problem.ts';
import { arm, disarm } from '../e2e/fault-injection.ts';
import {
  createFleetApp,
  createOperation,
  doneSince,
  type FleetApp,
  type FleetOperation,
  operations,
  placementsOf,
  repeatable,
  runOperation,
} from '../e2e/fleet.ts';
import { STEPS, type StepName, waitUntilIdle } from '../e2e/moves.ts';
import { expectAllRoles, type Roles } from '../e2e/placement.ts';
import { STRIKES, type Strike, type StrikeName } from '../e2e/strikes.ts';
import { covey, destroy, eventually, NODES, type NodeName, runOn } from '../e2e/support.ts';
import { clearWriteLogs, overlaps, type WritePeriod, writePeriodsByFile } from '../e2e/write-log.ts';
import { seededRandom } from '../support/gossip-simulation.ts';

const SEED = Number(process.env.COVEY_SEED ?? Date.now() % 100_000);
const ROUNDS = Number(process.env.COVEY_ROUNDS ?? 50);
const APPS = Number(process.env.COVEY_APPS ?? 16);
const WORDS = (process.env.COVEY_STRIKES ?? '').split(',');
const CHOSEN = (Object.keys(STRIKES) as StrikeName[]).filter((name) =>
  WORDS.some((words) => name.includes(words)),
);
if (CHOSEN.length === 0) throw new Error(`--strikes: expected words of ${Object.keys(STRIKES).join('; ')}`);
/** The file with the cumulative results of all runs with this seed. */
const TALLY_FILE = joinPath(STATE_DIR, `strikes-${SEED}.json`);
/**
 * The share of the apps that are in an operation during a strike. The others only serve requests.
 */
const BUSY_SHARE = Number(process.env.COVEY_BUSY_PERCENT ?? 40) / 100;
/** Automatic failover is the default of `covey up`, so most apps have it. */
const hasFailover = (index: number) => index % 8 !== 7;
/** The longest time for which a resumed VM may write to an app that has failed over. */
const RESUMED_WRITE_LIMIT_MS = 1_000;
/** Long enough for a heavily loaded host. */
const LONG_TIMEOUT_MS = 600_000;

const count = z.number().default(0);
const tallySchema = z.object({
  strikes: count,
  /** A round is one app under one strike, in an operation or idle. */
  rounds: count,
  /** The rounds of the apps with automatic failover. */
  failoverRounds: count,
  /**
   * The rounds with an operation. `done` counts the operations that succeeded despite the strike.
   */
  operations: count,
  done: count,
  /** The rows that the apps have acknowledged. */
  written: count,
  /**
   * The acknowledged rows that are nowhere to be found. `aside` counts those that a restore, a
   * failover or an undo moved to a snapshot.
   */
  lost: count,
  aside: count,
  /** The periods in which two nodes ran the same app. */
  together: count,
  /** Further such periods, from the resume of a paused VM until its watchdog froze the app. */
  afterResume: count,
  takeovers: count,
  /** The number of rounds by strike name. */
  by: z.record(z.string(), z.number()).default({}),
});
type Tally = z.infer<typeof tallySchema>;

/** Reseeded for each strike, so that a single strike can be reproduced. */
let random = seededRandom(SEED);
const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;

/** Prints progress immediately. Each strike builds up one line. */
const print = (text: string) => process.stdout.write(text);

const members: FleetApp[] = [];
let isHealthy = true;

beforeAll(async () => {
  for (const node of NODES) await lab.heal(node);
  for (const node of NODES) await disarm(node);
  await clearWriteLogs();
  const names = Array.from({ length: APPS }, (_, index) => `fleet${index + 1}`);
  members.push(...(await Promise.all(names.map((name, index) => createFleetApp(name, hasFailover(index))))));
  await runWithoutFaults(
    members.flatMap((member, index): FleetOperation[] => {
      if (!member.isNew) return [];
      const third = NODES[index % 3] as NodeName;
      const [old, next] = NODES.filter((node) => node !== third) as [NodeName, NodeName];
      const argv = ['app', 'deploy', member.app.http, 'master', '--master', old, '--replica', next];
      return [{ member, what: 'is new', argv, roles: { old, next, third } }];
    }),
  );
  await waitUntilHealthy();
  for (const member of members) member.startWriting();
}, 3 * LONG_TIMEOUT_MS);

afterAll(async () => {
  await Promise.all(members.map((member) => member.stopWriting()));
  if (!isHealthy) return; // Leave the apps for inspection.
  for (const { app } of members) await destroy(app.http);
  await clearWriteLogs();
}, LONG_TIMEOUT_MS);

/**
 * Runs operations without a fault, which must succeed. Retries them and limits their concurrency,
 * because the host may be busy.
 */
async function runWithoutFaults(all: readonly FleetOperation[]): Promise<void> {
  const succeed = (work: FleetOperation) =>
    eventually(
      async () => {
        const problem = await runOperation(work, '--wait');
        if (problem !== undefined)
          print(`\n  ${work.member.name} ${work.what} without a fault, but failed: ${problem}\n`);
        return problem;
      },
      (problem) => problem === undefined,
      LONG_TIMEOUT_MS,
      1_000,
    );
  await limited(
    5,
    all.map((work) => () => succeed(work)),
  );
}

/**
 * Waits until every node is up and no operation is pending. Each app must run only on its master
 * and have a slave that is ready for a failover. Adds a slave to the apps that have none.
 */
async function waitUntilHealthy(): Promise<void> {
  const apps = members.map(({ app }) => app);
  await waitUntilIdle(apps, LONG_TIMEOUT_MS);
  const addSlaves = (await placementsOf(members)).flatMap(
    ({ master, slave, free }, index): FleetOperation[] => {
      if (slave !== null) return [];
      const member = members[index] as FleetApp;
      const argv = ['app', 'deploy', member.app.http, 'master', '--master', master, '--replica', free];
      return [{ member, what: 'gets a replica', argv, roles: { old: master, next: master, third: free } }];
    },
  );
  await runWithoutFaults(addSlaves);
  await expectAllRoles(apps, LONG_TIMEOUT_MS);
  await eventually(
    () => covey('node3', 'status', '--json'),
    ({ exitCode, stdout }) => {
      if (exitCode !== 0) return false;
      const { details } = JSON.parse(stdout) as { details: Problem[] };
      return details.every(({ kind }) => kind !== 'failover');
    },
    LONG_TIMEOUT_MS,
    2_000,
  );
}

/**
 * Arms a step's fault point on the operation's coordinator. It triggers for whichever app reaches
 * it first.
 */
async function armStep({ roles }: FleetOperation, step: StepName, mode: 'wait' | 'fail'): Promise<void> {
  const [kind, role] = step.split('@') as [string, keyof Roles];
  await arm(roles.third, `begin:${kind}@${roles[role]}`, mode);
}

/**
 * Starts all operations, and waits until a random 40 to 100% of them are paused at a step or have
 * finished. Gives up after 40 s, because an operation may be waiting for a paused one; the strike
 * then hits it wherever it is.
 */
async function startOperations(works: readonly FleetOperation[], mode: 'wait' | 'fail') {
  const steps = works.map(() => pick(STEPS));
  const enough = Math.ceil(works.length * (0.4 + 0.6 * random()));
  await Promise.all(works.map((work, index) => armStep(work, steps[index] as (typeof STEPS)[number], mode)));
  let ended = 0;
  const problems = works.map(async (work) => {
    const problem = await runOperation(work);
    ended += 1;
    return problem;
  });
  const deadline = Date.now() + 40_000;
  let held = 0;
  while (held + ended < enough && Date.now() < deadline) {
    await pause(1_000); // The polling interval.
    const listed = await Promise.all(NODES.map((node) => runOn(node, ['ls', '/var/lib/covey/faults'])));
    held = listed.flatMap(({ stdout }) => stdout.match(/\.reached$/gm) ?? []).length;
  }
  return { problems: Promise.all(problems), held, ended };
}

/** Runs one strike on all apps, checks the results and adds them to the totals. */
async function runStrike(totals: Tally): Promise<void> {
  const startedAt = Date.now();
  const seconds = () => `${Math.round((Date.now() - startedAt) / 1_000)} s`;
  const name = pick(CHOSEN);
  const { prepare, strike: hit, degrade, repair, settle, mayResumeLate }: Strike = STRIKES[name];
  const old = pick(NODES);
  const next = pick(NODES.filter((node) => node !== old));
  const roles: Roles = { old, next, third: NODES.find((node) => node !== old && node !== next) as NodeName };
  const durationMs = Math.floor(degrade ? 1_000 + random() * 19_000 : random() * 26_000);
  const before = await placementsOf(members);
  const works = before.flatMap((placement, index): FleetOperation[] => {
    const what = random() < BUSY_SHARE ? pick(operations) : undefined;
    const coordinator = pick(NODES);
    return what === undefined
      ? []
      : [createOperation(members[index] as FleetApp, placement, what, coordinator)];
  });
  const idleApps = members
    .filter((member, index) => before[index]?.master === old && !works.some((work) => work.member === member))
    .map(({ app }) => app.name);
  await prepare?.(roles);
  const { problems, held, ended } = await startOperations(works, name === 'a step fails' ? 'fail' : 'wait');
  const kinds = `${works.length} operations, of which ${held} paused and ${ended} finished`;
  print(`${name} (${old}, ${next}) after ${seconds()}, for ${Math.round(durationMs / 1_000)} s; ${kinds}`);
  await hit?.(roles, idleApps);
  await Promise.all(NODES.map(disarm));
  await degrade?.(roles, durationMs);
  const resumedAt = Date.now();
  const isAfterResume = ({ node, from, to }: WritePeriod) =>
    mayResumeLate === true &&
    node === old &&
    from > resumedAt - 2 * RESUMED_WRITE_LIMIT_MS &&
    to - from < RESUMED_WRITE_LIMIT_MS &&
    to < resumedAt + RESUMED_WRITE_LIMIT_MS;
  if (repair) {
    await pause(durationMs); // The random duration may or may not be long enough for a failover.
    await repair(roles, idleApps);
  }
  await Promise.all(NODES.map(disarm));
  const found = await problems;
  const failed = works.filter((_, index) => found[index] !== undefined);
  print(`; ${works.length - failed.length} done`);
  await settle?.();
  await waitUntilHealthy();
  print(`; healthy after ${seconds()}`);
  if (failed.length > 0) {
    await runWithoutFaults(failed.map(repeatable));
    await waitUntilHealthy();
  }
  const done = await doneSince(startedAt);
  // Every operation has succeeded by now, in its first attempt or in a retry.
  const restored = new Set(works.filter(({ argv }) => argv[1] === 'restore').map(({ member }) => member));
  const rowChecks = await Promise.all(members.map((member) => member.checkRows(done, restored.has(member))));
  const byNode = await Promise.all(NODES.map(writePeriodsByFile));
  await clearWriteLogs();
  const problemsFound: string[] = [];
  for (const [index, member] of members.entries()) {
    const { lost, aside } = rowChecks[index] as (typeof rowChecks)[number];
    const periods = byNode.flatMap((files) => files.get(member.name) ?? []);
    if (periods.length === 0) problemsFound.push(`${member.name} has no write log`);
    const overlapping = overlaps(periods.filter((period) => !isAfterResume(period)));
    totals.afterResume += overlaps(periods).length - overlapping.length;
    totals.lost += lost.length;
    totals.aside += aside;
    totals.together += overlapping.length;
    if (lost.length > 0) problemsFound.push(`${member.name} has lost ${lost.join(', ')}`);
    if (overlapping.length > 0)
      problemsFound.push(`${member.name} ran twice: ${JSON.stringify(overlapping)}`);
  }
  totals.takeovers += done.filter(({ takeover }) => takeover).length;
  totals.operations += works.length;
  totals.done += works.length - failed.length;
  totals.rounds += members.length;
  totals.failoverRounds += members.filter((_, index) => hasFailover(index)).length;
  totals.by[name] = (totals.by[name] ?? 0) + members.length;
  print(`; checked after ${seconds()}\n`);
  expect(problemsFound).toEqual([]);
}

it(`${ROUNDS} rounds of random faults lose no row and never let two nodes write at once`, {
  timeout: ROUNDS * 300_000,
}, async () => {
  const all = tallySchema.parse(JSON.parse((await readIfExists(TALLY_FILE)) ?? '{}'));
  const before = all.written;
  while (all.rounds < ROUNDS) {
    all.strikes += 1;
    random = seededRandom(SEED * 1_000_003 + all.strikes);
    print(`strike ${all.strikes}, rounds ${all.rounds + 1} to ${all.rounds + APPS}: `);
    isHealthy = false;
    try {
      await runStrike(all);
      isHealthy = true;
    } finally {
      all.written = before + members.reduce((sum, member) => sum + member.written(), 0);
      await writeFile(TALLY_FILE, JSON.stringify(all));
    }
  }
  print(`seed ${SEED}: ${JSON.stringify(all)}\n`);
  expect(all).toMatchObject({ lost: 0, together: 0 });
  // With fewer rows, the test would be meaningless.
  expect(all.written).toBeGreaterThan(ROUNDS);
});
