import { writeFile } from 'node:fs/promises';
import { join as joinPath } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { stateFolder } from '../../lab/identity.ts';
import * as lab from '../../lab/lab.ts';
import { limited } from '../../lab/run.ts';
import { readIfThere } from '../../src/lib/files.ts';
import type { Problem } from '../../src/lib/problem.ts';
import { disarm } from '../e2e/faulty.ts';
import {
  again,
  armStep,
  doneSince,
  join,
  type Member,
  operations,
  perform,
  places,
  type Work,
  workOn,
} from '../e2e/fleet.ts';
import { STEPS, settled } from '../e2e/moves.ts';
import { expectAllRoles, type Roles } from '../e2e/placement.ts';
import { STRIKES, type Strike, type StrikeName } from '../e2e/strikes.ts';
import { covey, destroy, eventually, NODES, type NodeName, on } from '../e2e/support.ts';
import { forgetWrites, overlaps, writingsByFile } from '../e2e/writing.ts';
import { seeded } from '../support/gossip-simulation.ts';

const SEED = Number(process.env.COVEY_SEED ?? Date.now() % 100_000);
const ROUNDS = Number(process.env.COVEY_ROUNDS ?? 50);
const APPS = Number(process.env.COVEY_APPS ?? 16);
/** Those with these words in their name. */
const CHOSEN = (Object.keys(STRIKES) as StrikeName[]).filter((name) =>
  name.includes(process.env.COVEY_STRIKES ?? ''),
);
if (CHOSEN.length === 0) throw new Error(`--strikes: expected words of ${Object.keys(STRIKES).join('; ')}`);
/** What came of the rounds with this seed, in all runs. */
const TALLY = joinPath(stateFolder, `strikes-${SEED}.json`);
/** So large a part of the apps is in an operation when something strikes; the others only run. */
const AT_WORK = 0.4;
/** For a machine that has much else to do, in milliseconds. */
const GENEROUS = 600_000;

const count = z.number().default(0);
const tally = z.object({
  strikes: count,
  /** One app under one strike, in an operation or at rest. */
  rounds: count,
  /** Of these: in an operation; and those operations that were done all the same. */
  operations: count,
  done: count,
  /** Rows that apps have acknowledged. */
  written: count,
  /** Of these: those that are nowhere; those that a restore or a takeover has put aside. */
  lost: count,
  aside: count,
  /** Times in which two nodes ran one app. */
  together: count,
  takeovers: count,
  /** What struck -> rounds. */
  by: z.record(z.string(), z.number()).default({}),
});
type Tally = z.infer<typeof tally>;

/** Anew for each strike: so one of them can be done again alone. */
let random = seeded(SEED);
const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;

/** A line for each strike, as it comes. */
const say = (text: string) => process.stdout.write(text);

const members: Member[] = [];
let isWell = true;

beforeAll(async () => {
  for (const node of NODES) await lab.heal(node);
  for (const node of NODES) await disarm(node);
  await forgetWrites();
  const names = Array.from({ length: APPS }, (_, index) => `fleet${index + 1}`);
  members.push(...(await Promise.all(names.map((name, index) => join(name, index % 3 === 0)))));
  await undisturbed(
    members.flatMap((member, index): Work[] => {
      if (!member.isNew) return [];
      const third = NODES[index % 3] as NodeName;
      const [old, next] = NODES.filter((node) => node !== third) as [NodeName, NodeName];
      const argv = ['deploy', member.app.http, 'master', '--master', old, '--slave', next];
      return [{ member, what: 'is new', argv, roles: { old, next, third } }];
    }),
  );
  await well();
  for (const member of members) member.visit();
}, 3 * GENEROUS);

afterAll(async () => {
  await Promise.all(members.map((member) => member.leave()));
  if (!isWell) return; // for a look at what is not
  for (const { app } of members) await destroy(app.http);
  await forgetWrites();
}, GENEROUS);

/**
 * What nothing strikes has to succeed: on a busy machine perhaps not at once, nor many at a time.
 */
async function undisturbed(all: readonly Work[]): Promise<void> {
  const succeed = (work: Work) =>
    eventually(
      async () => {
        const problem = await perform(work, '--wait');
        if (problem !== undefined)
          say(`\n  ${work.member.name} ${work.what}, though nothing struck: ${problem}\n`);
        return problem;
      },
      (problem) => problem === undefined,
      GENEROUS,
      1_000,
    );
  await limited(
    5,
    all.map((work) => () => succeed(work)),
  );
}

/**
 * Every node is there and nothing is left to do. Each app runs on its master alone, and has a slave
 * that could take over.
 */
async function well(): Promise<void> {
  const apps = members.map(({ app }) => app);
  await settled(apps, GENEROUS);
  const lone = (await places(members)).flatMap(({ master, slave, free }, index): Work[] => {
    if (slave !== null) return [];
    const member = members[index] as Member;
    const argv = ['deploy', member.app.http, 'master', '--master', master, '--slave', free];
    return [{ member, what: 'gets a slave', argv, roles: { old: master, next: master, third: free } }];
  });
  await undisturbed(lone);
  await expectAllRoles(apps, GENEROUS);
  await eventually(
    () => covey('node3', 'status', '--json'),
    ({ exitCode, stdout }) => {
      if (exitCode !== 0) return false;
      const { details } = JSON.parse(stdout) as { details: Problem[] };
      return details.every(({ kind }) => kind !== 'failover');
    },
    GENEROUS,
    2_000,
  );
}

/**
 * Begins all operations, and waits until most of them are held at a step, or at their end. What
 * waits for what is held is hit after a while, wherever it is.
 */
async function begin(works: readonly Work[], how: 'wait' | 'fail') {
  const steps = works.map(() => pick(STEPS));
  const enough = Math.ceil(works.length * (0.4 + 0.6 * random()));
  await Promise.all(works.map((work, index) => armStep(work, steps[index] as (typeof STEPS)[number], how)));
  let ended = 0;
  const problems = works.map(async (work) => {
    const problem = await perform(work);
    ended += 1;
    return problem;
  });
  const latest = Date.now() + 40_000;
  let held = 0;
  while (held + ended < enough && Date.now() < latest) {
    await pause(1_000); // between two looks
    const listed = await Promise.all(NODES.map((node) => on(node, ['ls', '/var/lib/covey/faults'])));
    held = listed.flatMap(({ stdout }) => stdout.match(/\.reached$/gm) ?? []).length;
  }
  return { problems: Promise.all(problems), held, ended };
}

/** One strike on all apps, and what came of it. */
async function strike(all: Tally): Promise<void> {
  const begun = Date.now();
  const seconds = () => `${Math.round((Date.now() - begun) / 1_000)} s`;
  const name = pick(CHOSEN);
  const { prepare, strike: hit, mend, settle }: Strike = STRIKES[name];
  const old = pick(NODES);
  const next = pick(NODES.filter((node) => node !== old));
  const roles: Roles = { old, next, third: NODES.find((node) => node !== old && node !== next) as NodeName };
  const lasts = Math.floor(random() * 26_000);
  const before = await places(members);
  const works = before.flatMap((place, index): Work[] => {
    const what = random() < AT_WORK ? pick(operations) : undefined;
    const coordinator = pick(NODES);
    return what === undefined ? [] : [workOn(members[index] as Member, place, what, coordinator)];
  });
  const resting = members
    .filter((member, index) => before[index]?.master === old && !works.some((work) => work.member === member))
    .map(({ app }) => app.name);
  await prepare?.(roles);
  const { problems, held, ended } = await begin(works, name === 'a step fails' ? 'fail' : 'wait');
  const kinds = `${works.length} at work, of which ${held} held and ${ended} ended`;
  say(`${name} (${old}, ${next}) after ${seconds()}, for ${Math.round(lasts / 1_000)} s; ${kinds}`);
  await hit(roles, resting);
  await Promise.all(NODES.map(disarm));
  if (mend) {
    await pause(lasts); // slaves may take over meanwhile, or not
    await mend(roles, resting);
  }
  await Promise.all(NODES.map(disarm));
  const found = await problems;
  const failed = works.filter((_, index) => found[index] !== undefined);
  say(`; ${works.length - failed.length} done`);
  await settle?.();
  await well();
  say(`; well after ${seconds()}`);
  if (failed.length > 0) {
    await undisturbed(failed.map(again));
    await well();
  }
  const done = await doneSince(begun);
  const judged = await Promise.all(members.map((member) => member.judge(done)));
  const byNode = await Promise.all(NODES.map(writingsByFile));
  await forgetWrites();
  const problemsFound: string[] = [];
  for (const [index, member] of members.entries()) {
    const { lost, aside } = judged[index] as (typeof judged)[number];
    const both = overlaps(byNode.flatMap((files) => files.get(member.name) ?? []));
    all.lost += lost.length;
    all.aside += aside;
    all.together += both.length;
    if (lost.length > 0) problemsFound.push(`${member.name} has lost ${lost.join(', ')}`);
    if (both.length > 0) problemsFound.push(`${member.name} ran twice: ${JSON.stringify(both)}`);
  }
  all.takeovers += done.filter(({ takeover }) => takeover).length;
  all.operations += works.length;
  all.done += works.length - failed.length;
  all.rounds += members.length;
  all.by[name] = (all.by[name] ?? 0) + members.length;
  say(`; judged after ${seconds()}\n`);
  expect(problemsFound).toEqual([]);
}

it(`${ROUNDS} rounds of random faults lose no row, and give no two writers`, {
  timeout: ROUNDS * 300_000,
}, async () => {
  const all = tally.parse(JSON.parse((await readIfThere(TALLY)) ?? '{}'));
  const before = all.written;
  while (all.rounds < ROUNDS) {
    all.strikes += 1;
    random = seeded(SEED * 1_000_003 + all.strikes);
    say(`strike ${all.strikes}, rounds ${all.rounds + 1} to ${all.rounds + APPS}: `);
    isWell = false;
    try {
      await strike(all);
      isWell = true;
    } finally {
      all.written = before + members.reduce((sum, member) => sum + member.written(), 0);
      await writeFile(TALLY, JSON.stringify(all));
    }
  }
  say(`seed ${SEED}: ${JSON.stringify(all)}\n`);
  expect(all).toMatchObject({ lost: 0, together: 0 });
  // Else nothing was shown.
  expect(all.written).toBeGreaterThan(ROUNDS);
});
