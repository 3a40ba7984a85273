import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';
import { disk, useDisk } from '../../../support/disk-fixture.ts';
import { seededRandom } from '../../../support/gossip-simulation.ts';
import { type InjectedFault, NODES, simulateMoves } from './move-simulation.ts';

/** `npm test` has time for only a few rounds. Set `COVEY_MOVES` for a longer run. */
const ROUNDS = Number(process.env.COVEY_MOVES ?? 10);
const SEED = Number(process.env.COVEY_SEED ?? 1);

useDisk();

it('an app loses no row and never runs twice under random faults during moves, restores and failovers', {
  timeout: ROUNDS * 60_000,
}, async () => {
  const directory = path.join(disk.path, 'world');
  await mkdir(directory);
  let random = seededRandom(SEED);
  let trace: string[] = [];
  const world = await simulateMoves(
    directory,
    () => random(),
    (line) => void trace.push(line),
  );
  const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;
  const randomFault = (): InjectedFault => {
    const at = 1 + Math.floor(random() * 60);
    const kind = random();
    if (kind < 0.4) return { at, what: { dies: pick(['unheard', 'given up', 'goes on'] as const) } };
    if (kind < 0.5) return { at, what: { silent: true } };
    if (kind < 0.75) return { at, what: { off: pick(NODES), for: 1 + Math.floor(random() * 30) } };
    return { at, what: { fails: pick(['before', 'after'] as const) } };
  };
  expect(await world.deploy('n1', 'n2')).toBeUndefined();
  // The invariants would also hold if every move failed.
  expect(await world.deploy('n2', 'n1')).toBeUndefined();
  let done = 0;
  for (let round = 1; round <= ROUNDS; round += 1) {
    random = seededRandom(SEED * 1_000_003 + round);
    trace = [];
    const { master: old, slave } = world.record() ?? {};
    const master = pick(NODES);
    const next = pick(NODES.filter((node) => node !== master));
    const faults = Array.from({ length: pick([0, 1, 1, 2]) }, randomFault);
    const kind = random();
    const what = kind < 0.7 ? 'deploy' : kind < 0.85 || !slave ? 'restore' : 'takeover';
    if (what === 'takeover' || random() < 0.5) await world.replicate();
    world.place(faults);
    let problem: string | undefined;
    if (what === 'deploy') problem = await world.deploy(master, next);
    else if (what === 'restore') problem = await world.restore();
    else {
      const newMaster = NODES.find((node) => node === slave) ?? 'n1';
      const free = NODES.find((node) => node !== old && node !== newMaster) ?? 'n1';
      for (const node of NODES) if (node === old) world.turnOff(node);
      problem = await world.deploy(newMaster, free, true);
    }
    await world.recover();
    const { missing, last, ...violations } = await world.checkInvariants();
    const replacesData = what !== 'deploy' && last?.outcome === 'done';
    const context = { round, what, from: [old, slave], to: [master, next], trace, problem };
    const healthy = { lost: [], twice: [], wrong: [], gone: [] };
    expect({ ...context, ...violations, gone: replacesData ? [] : missing }).toEqual({
      ...context,
      ...healthy,
    });
    if (problem === undefined) done += 1;
    if (round % 20 === 0) await world.purge();
  }
  console.log(`${ROUNDS} rounds, ${done} done, ${world.written()} rows, ${world.steps()} steps`);
});
