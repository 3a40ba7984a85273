import { expect, it } from 'vitest';
import type { Container } from '../../../../src/docker/engine.ts';
import { surveyResult as result, surveyStep } from '../../../../src/engine/actions/survey.ts';
import { createWarning } from '../../../../src/lib/warnings.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { aWarning } from '../../../support/warnings.ts';

/** Returns a survey of a fake node that serves these schemes, and the probes that it made. */
function createSurvey(
  schemes: readonly string[],
  answers?: boolean,
  containers: readonly Partial<Container>[] = [],
  names?: { volumes: string[]; containers: string[] },
) {
  const probes: string[] = [];
  const deps = {
    engine: {
      volumes: async () => [],
      containers: async ({ project, volume }: { project?: string; volume?: string }) =>
        containers
          .filter((each) =>
            volume === undefined
              ? project === undefined || (each.project ?? 'shop') === project
              : each.mounts?.some(({ name }) => name === volume),
          )
          .map((each) => ({ aliases: {}, ...each })),
      container: async (name: string) => containers.find((each) => each.name === name),
    },
    store: {
      list: async () => ['shop_db'],
      exists: async (volume: string) => volume === 'shop_db',
      volumePath: (volume: string) => `/store/${volume}`,
      provisional: async () => [],
      subvolumes: async () => new Map(),
      blockingLeftovers: async () => [],
    },
    cutover: { hold: 0, drain: 0 },
    deployRoot: '/deploy',
    balance: {
      isServing: async (app: string, scheme: string) => {
        probes.push(`${app} ${scheme}`);
        return schemes.includes(scheme);
      },
    },
  } as unknown as StepFakes;
  const signal = new AbortController().signal;
  const mandate = { app: 'shop', fence: 1, operation: 'o' };
  const action = { name: 'shop', project: 'shop', volumes: [], replicas: false };
  const run = async () =>
    result.parse(
      await surveyStep.run(
        deps,
        { kind: 'survey', ...action, answers, names },
        { signal, mandate, report: () => undefined },
      ),
    );
  return { asked: probes, run };
}

it('reports whether the node serves the sites, if that is requested', async () => {
  expect(await createSurvey(['http', 'https'], true).run()).toMatchObject({
    answers: { http: true, https: true },
  });
  expect(await createSurvey(['http'], true).run()).toMatchObject({ answers: { http: true, https: false } });
});

it('does not probe the sites unless that is requested', async () => {
  const { asked: probes, run } = createSurvey(['http', 'https']);
  expect(await run()).not.toHaveProperty('answers');
  expect(probes).toEqual([]);
});

it('reports image IDs only for running containers that are not one-off', async () => {
  const container = (service: string, more: Partial<Container> = {}): Partial<Container> => ({
    id: service,
    name: service,
    service,
    image: 'foo:1',
    imageId: `sha256:${service}`,
    mounts: [],
    state: 'running',
    oneOff: false,
    dependsOn: [],
    ...more,
  });
  const exited = container('task', { state: 'exited' });
  const looping = container('loop', { state: 'restarting' });
  const oneOffContainer = container('db', { oneOff: true });
  const { containers } = await createSurvey([], false, [
    container('web'),
    exited,
    looping,
    oneOffContainer,
  ]).run();
  const found = containers.map(({ service, imageId }) => [service, imageId]);
  expect(found).toEqual([
    ['web', 'sha256:web'],
    ['task', undefined],
    ['loop', undefined],
    ['db', undefined],
  ]);
});

it.each<[string, boolean, Container['aliases'], boolean?]>([
  [
    'has its scoped name on every network',
    true,
    { one: ['db', 'db.shop.covey.internal'], other: ['db.shop.covey.internal'] },
  ],
  ['is a one-off container, which needs no scoped name', true, { one: ['shop-db-run-1a2b'] }, true],
  [
    'has no scoped name on a network, as with older versions',
    false,
    { one: ['db', 'db.shop.covey.internal'], other: ['db'] },
  ],
])(
  'reports whether a container can keep running next to a new release if it %s',
  async (_, lasting, aliases, oneOff = false) => {
    const db = { id: 'db', name: 'db', project: 'shop', service: 'db', image: 'x:1', imageId: 'sha256:1' };
    const running = { ...db, state: 'running', oneOff, dependsOn: [], mounts: [], aliases };
    expect((await createSurvey([], false, [running]).run()).containers).toMatchObject([{ lasting }]);
  },
);

it("reports the names that other projects use, and the app's anonymous volumes", async () => {
  const anonymous = 'a'.repeat(64);
  const mount = (name: string, target: string, writable = true) => ({
    volume: true,
    source: '/v',
    name,
    target,
    writable,
  });
  const container = (name: string, project: string, mounts: Container['mounts']) => ({
    id: name,
    service: name,
    image: 'x:1',
    imageId: 'sha256:1',
    oneOff: false,
    name,
    project,
    mounts,
  });
  const all = [
    container('db', 'shop', [mount('data', '/data'), mount(anonymous, '/box')]),
    container('web', 'bakery', [mount('data', '/srv')]),
    container('reader', 'butcher', [mount('data', '/srv', false)]),
  ];
  const names = { volumes: ['data', 'none'], containers: ['db', 'web', 'nobody'] };
  expect(await createSurvey([], false, all, names).run()).toMatchObject({
    unnamed: ['db:/box'],
    others: [
      { kind: 'volume', value: 'data', project: 'bakery' },
      { kind: 'container', value: 'web', project: 'bakery' },
    ],
  });
});

it("names other projects' running containers that can write to a volume, by its name or its path", async () => {
  const container = (name: string, project: string, by: 'name' | 'path', more: object = {}) => ({
    id: name,
    name,
    project,
    service: '',
    image: 'x:1',
    imageId: 'sha256:1',
    oneOff: false,
    state: 'running',
    dependsOn: [],
    mounts: [
      {
        volume: by === 'name',
        name: by === 'name' ? 'shop_db' : '',
        source: '/store/shop_db',
        target: '/data',
        writable: true,
        ...more,
      },
    ],
  });
  const all = [
    container('shop-db-1', 'shop', 'name'),
    container('backup', '', 'name'),
    container('importer', 'tools', 'path'),
    container('reader', '', 'name', { writable: false }),
    { ...container('ended', '', 'name'), state: 'exited' },
  ];
  const { others } = await createSurvey([], false, all, { volumes: ['shop_db'], containers: [] }).run();
  expect(others).toEqual([
    { kind: 'volume', value: 'shop_db', project: '', writer: 'backup' },
    { kind: 'volume', value: 'shop_db', project: 'tools', writer: 'importer' },
    { kind: 'volume', value: 'shop_db', project: '' },
  ]);
});

it('warns about subvolumes inside a volume, and about leftovers that block a volume', () => {
  const found = {
    volumes: ['db'],
    images: {},
    running: true,
    replicas: {},
    containers: [],
    holds: false,
    creates: false,
  };
  expect(surveyStep.warnings?.(found, 'n1')).toEqual([]);
  const blocked = createWarning('volume-blocked', { message: '/x is in the way' });
  expect(surveyStep.warnings?.({ ...found, warningDetails: [blocked] }, 'n1')).toEqual([
    aWarning('volume-blocked', { node: 'n1', message: 'n1: /x is in the way' }),
  ]);
  expect(surveyStep.warnings?.({ ...found, subvolumes: { db: ['a', 'b', 'c', 'd'] } }, 'n1')).toEqual([
    aWarning('volume-has-subvolumes', {
      volume: 'db',
      message: expect.stringContaining('"a", "b", "c" and others.'),
    }),
  ]);
});
