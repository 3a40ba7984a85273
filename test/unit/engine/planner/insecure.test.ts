import { expect, it } from 'vitest';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { aWarning } from '../../../support/warnings.ts';
import { input, record } from './cases.ts';

const notSharedWarning = aWarning('images-not-shared');
const images = { node: 'n1', ids: { web: 'sha256:1' } };

/** Returns the build step of each node, and the warnings of the plan. */
function planned(
  given: Partial<ReturnType<typeof input>>,
  placement = { master: 'n1', slave: 'n2' as string | null },
) {
  const { steps, warnings } = planDeploy({
    ...input({ before: { master: 'n1' }, after: placement }),
    ...given,
  });
  const builds = steps.filter(({ action }) => action.kind === 'build');
  return { builds: builds.map(({ node, title }) => `${node}: ${title}`), warnings };
}

it('without peer certificates, each node builds its own images, with a single warning', () => {
  const survey = { ...input({ after: { master: 'n3' } }).survey };
  const balanced = { nodes: ['n1', 'n3'], services: ['web'], hosts: [] };
  const multiNode = {
    record: { ...record({ master: 'n1', slave: 'n2' }, 'new'), balanced },
    additionalSurveys: { n3: survey },
  };
  expect(planned({ ...multiNode, insecure: true })).toEqual({
    builds: ['n1: build the images', 'n3: build the images', 'n2: build the images'],
    warnings: [notSharedWarning],
  });
  expect(planned(multiNode)).toEqual({
    builds: ['n1: build the images', 'n3: copy the images from n1', 'n2: copy the images from n1'],
    warnings: [],
  });
});

it('a move of the same commit copies the images, or warns if it has to rebuild them', () => {
  const to = { master: 'n2', slave: null };
  const lost = { ...images, node: 'n2', areLost: true as const };
  expect(planned({ images }, to)).toEqual({ builds: ['n2: copy the images from n1'], warnings: [] });
  expect(planned({ images: lost, insecure: true }, to)).toEqual({
    builds: ['n2: build the images'],
    warnings: [notSharedWarning],
  });
  expect(planned({ images: lost }, to)).toEqual({
    builds: ['n2: build the images'],
    warnings: [aWarning('images-rebuilt', { node: 'n2' })],
  });
  expect(planned({ insecure: true }, to).warnings).toEqual([]);
});
