import { expect, it, test } from 'vitest';
import type { Authority } from '../../../../src/cli/cluster/authority.ts';
import { parseFacts } from '../../../../src/cli/cluster/facts.ts';
import { clashes, unreachedProblem } from '../../../../src/cli/cluster/set-up.ts';
import { stepsOf, type Work } from '../../../../src/cli/cluster/steps.ts';

const services = ['covey-consul', 'covey-haproxy', 'covey-caddy', 'covey-peer'];
const running = {
  ...parseFacts('root@a', 'clock=1000\nfree=0\n'),
  authority: 'ours',
  files: 'new',
  containers: services,
  docker: 'Docker version 29',
};
const node = { name: 'a', address: '10.0.0.1' };
const authority = { bundle: async () => 'the bundle' } as unknown as Authority;

/** What a step has a machine run, and the names of the steps that are done. */
async function planned(work: Partial<Work>) {
  const calls: unknown[] = [];
  const steps = stepsOf({
    cluster: 'office',
    facts: running,
    node,
    reached: node.address,
    others: [],
    peers: [],
    upgrades: false,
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
    ...work,
  });
  await steps.find(({ name }) => name === 'node')?.run(authority, () => undefined);
  return { done: steps.flatMap(({ name, isDone }) => (isDone ? [name] : [])), calls };
}
const join = '/opt/covey/node/join.sh';

it('an upgrade that broke off behind the files goes on, and leaves settings and certificates alone', async () => {
  expect(await planned({ upgrades: true })).toEqual({
    done: ['files'],
    calls: [[join, '--same --start', '']],
  });
});

it('what runs is a node, of whatever version; what does not gets all that it needs', async () => {
  const facts = { ...running, files: 'old' };
  expect((await planned({ facts })).done).toEqual(['files', 'node']);
  expect(await planned({ facts: { ...facts, containers: [] } })).toEqual({
    done: [],
    calls: [[join, '--expect 1 --start', 'the bundle']],
  });
});

const known = { first: '10.0.0.1', dir: '/authority' };
const peers = ['10.0.0.1:7700'];
const others = [...peers, '10.0.0.2:7700'];
test.each([
  ['init', {}, { known, peers }, []],
  ['init', {}, { known: undefined, peers: [] }, []],
  // Its access would be lost, and the machine join it with an authority that it does not know.
  ['init', {}, { known: undefined, peers }, ['was created elsewhere. To create another cluster']],
  ['init', { isNode: false }, { known, peers: others }, ['with 10.0.0.1 as its first node']],
  ['init', { address: '10.0.0.3' }, { known, peers }, ['with 10.0.0.1 as its first node']],
  // Behind a NAT the command has it by another address, and it is no other node.
  ['init', { isNode: false, reached: '203.0.113.1' }, { known, peers: ['203.0.113.1:7700'] }, []],
  ['init', { reached: '203.0.113.1' }, { known, peers: ['203.0.113.1:7700', '203.0.113.2:7700'] }, []],
  [
    'init',
    { reached: '203.0.113.1', containers: [] },
    { known, peers: ['203.0.113.1:7700', '203.0.113.2:7700'] },
    ['with 10.0.0.1 as its first node'],
  ],
  ['upgrade', { isNode: false }, { known, peers }, ['is not a node of the cluster office']],
  ['upgrade', { files: 'other' }, { known, peers }, ['installed from a clone of covey']],
  ['add', { files: 'other' }, { known, peers }, []],
  ['add', { files: 'other', containers: [] }, { known, peers }, ['installed from a clone of covey']],
] as const)('in the way of %s, on a machine with %j: %#', (verb, more, about, problems) => {
  const facts = { ...running, ...more, containers: [...('containers' in more ? more.containers : services)] };
  const found = clashes(verb, facts, { ...node, isNode: true, ...more }, { cluster: 'office', ...about });
  expect(found).toEqual(problems.map((problem) => expect.stringContaining(problem)));
});

it('says by which addresses a machine is not reached', () => {
  expect(unreachedProblem(['10.0.0.1', '203.0.113.1'])).toContain(
    'The CLI cannot reach the API port 7700 at 10.0.0.1 or 203.0.113.1. Open the port',
  );
});
