// Runs generated projects under plain Compose and under `covey up`, and compares what their containers
// see. COVEY_SEED selects the first seed, and COVEY_ROUNDS the number of seeds.
import { afterAll, beforeAll, describe, it } from 'vitest';
import { unreportedDifferences } from './differential/compare.ts';
import { ANCHOR } from './differential/features.ts';
import { DEFAULT_SEED, generateProjects } from './differential/generate.ts';
import { runWithCompose, runWithCovey, writeProject } from './differential/run.ts';
import { createLaptop, type Laptop } from './laptop.ts';

const FIRST_SEED = Number(process.env.COVEY_SEED ?? DEFAULT_SEED);
const ROUNDS = Number(process.env.COVEY_ROUNDS ?? 1);

let laptop: Laptop;
beforeAll(async () => {
  laptop = await createLaptop();
});
afterAll(() => laptop.remove());

describe.each(Array.from({ length: ROUNDS }, (_, round) => FIRST_SEED + round))('seed %i', (seed) => {
  for (const [index, project] of generateProjects(seed).entries())
    it.concurrent(`the summary of ${project.name} reports every difference from plain Compose`, async ({
      expect,
    }) => {
      const node = `node${index + 1}`;
      await writeProject(laptop.pathOf(project.name), project);
      const compose = await runWithCompose(node, project, laptop);
      const { observation: covey, planned, checked } = await runWithCovey(node, project, laptop);

      expect(compose[`${ANCHOR}/1`]).toMatchObject({
        'State.Health.Status': 'healthy',
        [`host ${ANCHOR}`]: 'reachable',
        [`writable /m/${ANCHOR}`]: 'yes',
      });
      const features = project.services
        .map(({ name, fragments }) => `${name}: ${fragments.map(({ feature }) => feature).join(' ')}`)
        .join('\n');
      expect(unreportedDifferences(project, { compose, covey }, planned), features).toEqual([]);
      expect(checked.summary.differences).toEqual(planned.summary.differences);
    });
});
