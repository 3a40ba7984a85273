// Edits generated projects and deploys them again. COVEY_SEED selects the first seed, and COVEY_ROUNDS
// the number of seeds.
import { afterAll, beforeAll, describe, type ExpectStatic, it } from 'vitest';
import { NODES } from '../support.ts';
import { compareObservations } from './differential/compare.ts';
import { editedApp } from './differential/edited-app.ts';
import { EDITED_VARIABLE, generateSequence, type Sequence } from './differential/edits.ts';
import { DEFAULT_SEED } from './differential/generate.ts';
import type { Observation } from './differential/observe.ts';
import { withOutside } from './differential/run.ts';
import { createLaptop, type Laptop, removeApp } from './laptop.ts';

const FIRST_SEED = Number(process.env.COVEY_SEED ?? DEFAULT_SEED);
const ROUNDS = Number(process.env.COVEY_ROUNDS ?? 3);
const FAILED = 2;

let laptop: Laptop;
beforeAll(async () => {
  laptop = await createLaptop();
});
afterAll(() => laptop.remove());

const differences = (expected: Observation, actual: Observation) =>
  compareObservations(expected, actual).map(
    ({ container, key, compose, covey }) => `${container} ${key}: expected ${compose}, found ${covey}`,
  );

/** An undo that leaves the data as it is does not run a task again, which then has no container. */
const withoutTasks = (observation: Observation): Observation =>
  Object.fromEntries(Object.entries(observation).filter(([container]) => !container.startsWith('f')));

async function runSequence(node: string, { first, actions }: Sequence, expect: ExpectStatic, log: string[]) {
  const { name } = first;
  const app = editedApp(laptop, node, name);
  let project = first;
  let variables: string[] = [];

  async function expectAsPlanned(command: () => Promise<string[]>): Promise<void> {
    const before = await app.runs();
    const planned = await command();
    const after = await app.runs();
    const replaced = Object.keys({ ...before, ...after }).filter(
      (service) => before[service] !== after[service],
    );
    expect(replaced.sort(), 'the services that the plan names').toEqual(planned);
  }

  await app.create(project);
  for (const [index, action] of actions.entries()) {
    log.push(
      `${action.kind} ${'edits' in action ? action.edits.join(', ') : (Object(action).service ?? '')}`,
    );
    const marks = await app.marks(`${index}`);
    if (action.kind === 'failure' || action.kind === 'rollback') {
      const before = withoutTasks(await app.observe(project));
      if (action.kind === 'failure') await app.deploy(action.project, [], FAILED);
      else {
        // A rollback reopens a port or a network that the edit has removed only on request.
        const flags = (await app.openEntrances()).flatMap((entrance) => ['--open', entrance]);
        await expectAsPlanned(() => app.deploy(action.project));
        await app.marks('later');
        await app.covey(['rollback', name, '--yes', ...flags]);
      }
      expect(differences(before, withoutTasks(await app.observe(project))), 'the earlier containers').toEqual(
        [],
      );
      expect(await app.marks(), 'the earlier data').toEqual(marks);
      continue;
    }
    if (action.kind === 'variable') {
      const assignment = `${EDITED_VARIABLE}=${action.value}`;
      variables = ['--env', assignment];
      await expectAsPlanned(() => app.covey(['env', 'set', name, assignment]));
    } else if ('service' in action) await app.covey([action.kind, name, action.service]);
    else {
      project = action.project;
      await expectAsPlanned(() => app.deploy(project));
    }
    const remaining = Object.entries(await app.marks()).filter(([volume]) => volume in marks);
    expect(marks, 'the data').toMatchObject(Object.fromEntries(remaining));
  }

  log.push('compare with a first deploy');
  const edited = {
    containers: withoutTasks(await app.observe(project)),
    volumes: Object.keys(await app.marks()),
  };
  await removeApp(name);
  await app.create(project, variables);
  expect(differences(withoutTasks(await app.observe(project)), edited.containers)).toEqual([]);
  expect(edited.volumes).toEqual(Object.keys(await app.marks()));
}

const seeds = Array.from({ length: ROUNDS }, (_, round) => FIRST_SEED + round);
const lanes = [...Map.groupBy(seeds, (seed) => seed % NODES.length)];

describe.concurrent.for(lanes)('in lane %i', ([lane, seedsOfLane]) => {
  for (const seed of seedsOfLane)
    it(`the edits of seed ${seed} have the result of a first deploy`, { concurrent: false }, async ({
      expect,
    }) => {
      const node = `node${lane + 1}`;
      const sequence = generateSequence(seed, lane);
      const { first, actions } = sequence;
      const log = first.services.map(
        ({ name, fragments }) => `${name}: ${fragments.map(({ feature }) => feature).join(' ')}`,
      );
      const projects = [first, ...actions.flatMap((action) => ('project' in action ? action.project : []))];
      await withOutside(node, projects, async () => {
        try {
          await runSequence(node, sequence, expect, log);
        } catch (thrown) {
          // Vitest prints its errors only at the end of a run, which can take hours.
          console.error(`Seed ${seed} failed in the last of these steps:\n${log.join('\n')}\n`, thrown);
          throw thrown;
        } finally {
          await removeApp(first.name);
        }
      });
    });
});
