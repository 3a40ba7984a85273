import { expect, it, test } from 'vitest';
import { findClusterConflicts, unreachableApiProblem } from '../../../../src/cli/cluster/candidates.ts';
import type { ClusterCa } from '../../../../src/cli/cluster/cluster-ca.ts';
import { parseMachineFacts } from '../../../../src/cli/cluster/facts.ts';
import { type NodeSetup, planNodeSetup } from '../../../../src/cli/cluster/steps.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

const services = ['covey-consul', 'covey-haproxy', 'covey-caddy', 'covey-peer'];
const running = {
  ...parseMachineFacts('root@a', 'clock=1000\nfree=0\n'),
  caDigest: 'ours',
  files: 'new',
  containers: services,
  docker: 'Docker version 29',
};
const node = { name: 'a', address: '10.0.0.1' };
const authority = { bundle: async () => 'the bundle' } as unknown as ClusterCa;

/** Returns the names of the completed steps, and the commands that the `node` step runs. */
async function planAndInstall(overrides: Partial<NodeSetup>) {
  const calls: unknown[] = [];
  const steps = planNodeSetup({
    cluster: 'office',
    facts: running,
    node,
    cliAddress: node.address,
    otherAddresses: [],
    peers: [],
    isUpgrade: false,
    files: { archive: new Uint8Array(), digest: 'new' },
    machine: {
      target: 'root@a',
      run: async ([, script, ...options], { input }) => {
        calls.push([script, options.join(' '), input]);
        return '';
      },
    },
    storeSize: undefined,
    signal: new AbortController().signal,
    ...overrides,
  });
  await steps.find(({ name }) => name === 'node')?.run(authority, () => undefined);
  return { done: steps.flatMap(({ name, isDone }) => (isDone ? [name] : [])), calls };
}
const joinScript = '/opt/covey/node/join.sh';

it('an upgrade that was interrupted after the copy resumes, and keeps the settings and certificates', async () => {
  expect(await planAndInstall({ isUpgrade: true })).toEqual({
    done: ['files'],
    calls: [[joinScript, '--same --start', '']],
  });
});

it('a running node of any version is not installed again, but a stopped one is', async () => {
  const facts = { ...running, files: 'old' };
  expect((await planAndInstall({ facts })).done).toEqual(['files', 'node']);
  expect(await planAndInstall({ facts: { ...facts, containers: [] } })).toEqual({
    done: [],
    calls: [[joinScript, '--expect 1 --start', 'the bundle']],
  });
});

const known = { firstNodeAddress: '10.0.0.1', dir: '/authority' };
const peers = ['10.0.0.1:7700'];
const twoPeers = [...peers, '10.0.0.2:7700'];
test.each([
  ['init', {}, { existingCa: known, peers }, []],
  ['init', {}, { existingCa: undefined, peers: [] }, []],
  // The saved credentials would be overwritten, and the machine would get a CA that the cluster
  // does not trust.
  ['init', {}, { existingCa: undefined, peers }, ['was created elsewhere. To create another cluster']],
  ['init', { isNode: false }, { existingCa: known, peers: twoPeers }, ['with 10.0.0.1 as its first node']],
  ['init', { address: '10.0.0.3' }, { existingCa: known, peers }, ['with 10.0.0.1 as its first node']],
  // Behind a NAT, the CLI reaches the same node at another address.
  [
    'init',
    { isNode: false, cliAddress: '203.0.113.1' },
    { existingCa: known, peers: ['203.0.113.1:7700'] },
    [],
  ],
  [
    'init',
    { cliAddress: '203.0.113.1' },
    { existingCa: known, peers: ['203.0.113.1:7700', '203.0.113.2:7700'] },
    [],
  ],
  [
    'init',
    { cliAddress: '203.0.113.1', containers: [] },
    { existingCa: known, peers: ['203.0.113.1:7700', '203.0.113.2:7700'] },
    ['with 10.0.0.1 as its first node'],
  ],
  ['upgrade', { isNode: false }, { existingCa: known, peers }, ['is not a node of the cluster office']],
  ['upgrade', { files: 'other' }, { existingCa: known, peers }, ['installed from a clone of covey']],
  ['add', { files: 'other' }, { existingCa: known, peers }, []],
  [
    'add',
    { files: 'other', containers: [] },
    { existingCa: known, peers },
    ['installed from a clone of covey'],
  ],
] as const)(
  'finds the cluster conflicts for %s on a machine with %j: case %#',
  (action, machine, context, problems) => {
    const facts = {
      ...running,
      ...machine,
      containers: [...('containers' in machine ? machine.containers : services)],
    };
    const conflicts = findClusterConflicts(
      action,
      facts,
      { ...node, isNode: true, ...machine },
      { cluster: 'office', ...context },
    );
    expect(conflicts).toEqual(problems.map((problem) => expect.stringContaining(problem)));
  },
);

it('the problem for an unreachable API port lists the addresses that were tried', () => {
  expect(unreachableApiProblem(['10.0.0.1', '203.0.113.1'])).toContain(
    'The CLI cannot reach the API port 7700 at 10.0.0.1 or 203.0.113.1. Open the port',
  );
});

it('passes the zone and the witness option to the installer, also on a running node', async () => {
  const settings = { zone: 'rack2', isWitness: true, otherAddresses: ['10.0.0.2'] };
  expect((await planAndInstall({ ...settings, facts: { ...running, containers: [] } })).calls).toEqual([
    [joinScript, '--zone rack2 --witness --start', 'the bundle'],
  ]);
  expect(await planAndInstall(settings)).toEqual({
    done: ['files'],
    calls: [[joinScript, '--same --zone rack2 --witness --start', '']],
  });
});

it('passes the public address to the installer of a new node', async () => {
  const setup = { publicAddress: '203.0.113.1', facts: { ...running, containers: [] } };
  expect((await planAndInstall(setup)).calls).toEqual([
    [joinScript, '--expect 1 --public-address 203.0.113.1 --start', 'the bundle'],
  ]);
});

it.each([
  ['Error response from daemon: toomanyrequests: You have reached your pull rate limit.', true],
  ['error from registry: You have reached your unauthenticated pull rate limit.', true],
  ['unexpected status from GET request to https://registry-1.docker.io/v2/a: 429 Too Many Requests', true],
  ['E: Failed to fetch http://mirror.invalid/docker.io_26.deb  429 Too Many Requests', false],
])('an installation that fails with %j suggests `docker login`: %s', async (line, isLimit) => {
  const run: NodeSetup['machine']['run'] = async (_, { onLine }) => {
    onLine?.(line);
    throw new CoveyError('failed', 'The installer failed.');
  };
  await expect(planAndInstall({ isUpgrade: true, machine: { target: 'root@a', run } })).rejects.toMatchObject(
    {
      message: 'The installer failed.',
      hint: isLimit ? expect.stringContaining('`docker login`') : undefined,
    },
  );
});
