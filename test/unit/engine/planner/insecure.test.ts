import { expect, it } from 'vitest';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { aWarning } from '../../../support/warnings.ts';
import { input, record } from './cases.ts';

const own = aWarning('images-not-shared');
const images = { node: 'n1', ids: { web: 'sha256:1' } };

/** What the nodes do for their images, and what is said of that. */
function planned(
  given: Partial<ReturnType<typeof input>>,
  places = { master: 'n1', slave: 'n2' as string | null },
) {
  const { steps, warnings } = planDeploy({ ...input({ before: { master: 'n1' }, after: places }), ...given });
  const builds = steps.filter(({ action }) => action.kind === 'build');
  return { builds: builds.map(({ node, title }) => `${node}: ${title}`), warnings };
}

it('without certificates each node makes its own images, and that is said once', () => {
  const survey = { ...input({ after: { master: 'n3' } }).survey };
  const balanced = { nodes: ['n1', 'n3'], services: ['web'], hosts: [] };
  const spread = {
    record: { ...record({ master: 'n1', slave: 'n2' }, 'new'), balanced },
    further: { n3: survey },
  };
  expect(planned({ ...spread, insecure: true })).toEqual({
    builds: ['n1: build the images', 'n3: build the images', 'n2: build the images'],
    warnings: [own],
  });
  expect(planned(spread)).toEqual({
    builds: ['n1: build the images', 'n3: copy the images from n1', 'n2: copy the images from n1'],
    warnings: [],
  });
});

it('a move of the same commit makes them anew, and says so where that is not plain', () => {
  const to = { master: 'n2', slave: null };
  const lost = { ...images, node: 'n2', areLost: true as const };
  expect(planned({ images }, to)).toEqual({ builds: ['n2: copy the images from n1'], warnings: [] });
  expect(planned({ images: lost, insecure: true }, to)).toEqual({
    builds: ['n2: build the images'],
    warnings: [own],
  });
  expect(planned({ images: lost }, to)).toEqual({
    builds: ['n2: build the images'],
    warnings: [aWarning('images-rebuilt', { node: 'n2' })],
  });
  expect(planned({ insecure: true }, to).warnings).toEqual([]);
});
