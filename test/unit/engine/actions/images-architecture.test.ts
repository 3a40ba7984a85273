import { expect, it } from 'vitest';
import { stepKindOf } from '../../../../src/engine/actions/table.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { createFakeNode, retainedName } from './images-fixture.ts';

const [FOREIGN, WEB, DB] = ['sha256:1', 'sha256:2', 'sha256:3'] as const;
const release = { declared: { web: null }, built: { web: WEB } };
/** No machine that runs these tests has this architecture. */
const architectures = { [FOREIGN]: 's390x', [`${retainedName(FOREIGN)} as it is here`]: 's390x' };
const sourceArchitecture = 's390x';

it('rebuilds an image of another architecture that is already on the node', async () => {
  const {
    build,
    did: calls,
    reported,
    pins,
  } = await createFakeNode({
    ...release,
    architectures,
    names: { [retainedName(FOREIGN)]: FOREIGN },
  });
  await build({ ids: { web: FOREIGN }, missing: true, sourceArchitecture });
  expect(calls).toEqual(['build web']);
  expect(pins[0]?.images).toEqual({ web: retainedName(WEB) });
  expect(reported.join()).toContain('The image of service web is for s390x');
});

it('rebuilds an image of another architecture that another node sent', async () => {
  const { build, pins } = await createFakeNode({
    ...release,
    architectures,
    given: [retainedName(FOREIGN)],
  });
  await build({ ids: { web: FOREIGN }, giver: 'n2', sourceArchitecture });
  expect(pins[0]?.images).toEqual({ web: retainedName(WEB) });
});

it("fails on a slave that needs the master's own image of another architecture", async () => {
  const { build, pins } = await createFakeNode({
    ...release,
    architectures,
    given: [retainedName(FOREIGN)],
  });
  await expect(
    build({ ids: { web: FOREIGN }, giver: 'n2', giverOnly: true, sourceArchitecture }),
  ).rejects.toMatchObject({
    code: 'not-found',
    message: expect.stringContaining('s390x'),
  });
  expect(pins).toEqual([]);
});

it('uses an image of another architecture if the service sets that platform', async () => {
  const {
    build,
    did: calls,
    pins,
  } = await createFakeNode({
    ...release,
    architectures,
    platform: 'linux/s390x',
    given: [retainedName(FOREIGN)],
  });
  await build({ ids: { web: FOREIGN }, giver: 'n2', giverOnly: true, sourceArchitecture });
  expect(calls).not.toContain('build web');
  expect(pins[0]?.images).toEqual({ web: retainedName(FOREIGN) });
});

it('replaces the foreign image if a multi-platform image has the same ID on both nodes', async () => {
  const { build, names } = await createFakeNode({
    declared: { db: 'db:7' },
    registry: { 'db:7': DB },
    architectures,
    names: { [retainedName(DB)]: FOREIGN },
  });
  await build({ ids: { db: DB }, sourceArchitecture });
  expect(names.get(retainedName(DB))).toBe(DB);
});

it.each([
  ['has the same architecture', { sourceArchitecture: NODE_ARCHITECTURE }],
  ['has an unknown architecture', {}],
])('keeps an emulated image without a platform if its source node %s', async (_name, source) => {
  for (const step of [{ missing: true }, { giver: 'n2' }, { giver: 'n2', giverOnly: true }]) {
    const names = step.giver ? {} : { [retainedName(FOREIGN)]: FOREIGN };
    const {
      build,
      did: calls,
      pins,
    } = await createFakeNode({ ...release, architectures, names, given: [retainedName(FOREIGN)] });
    await build({ ids: { web: FOREIGN }, ...step, ...source });
    expect(calls).not.toContain('build web');
    expect(pins[0]?.images).toEqual({ web: retainedName(FOREIGN) });
  }
});

it("passes the master's architecture to the nodes that copy its images", async () => {
  const { build } = await createFakeNode(release);
  const results = new Map([['build@n1', await build()]]);
  const step = {
    kind: 'build',
    folder: '/f',
    project: 'shop',
    images: {},
    reuse: {},
    from: 'build@n1',
  } as const;
  const kind = stepKindOf(step);
  const context = { results, waited: undefined, heldFor: undefined, landsFor: undefined };
  expect(kind.by === 'node' && kind.fill?.(step, context)).toMatchObject({
    sourceArchitecture: NODE_ARCHITECTURE,
  });
});
