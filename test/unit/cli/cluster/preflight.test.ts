import { expect, it, test } from 'vitest';
import { type MachineFacts, parseMachineFacts } from '../../../../src/cli/cluster/facts.ts';
import { type PreflightOptions, runPreflightChecks } from '../../../../src/cli/cluster/preflight.ts';

const GIB = 1024 ** 3;
/** The output of inspect.sh on a fresh machine. */
const FRESH = `clock=1000
user=0
system=debian
like=
title=Debian GNU/Linux 13 (trixie)
arch=x86_64
host=server1.example.com
asked=10.0.0.1
address=127.0.0.1
address=10.0.0.1
address=192.0.2.1
free=41943040
btrfs=yes
node=
nodeAddress=
listens=22 sshd
`;
const fresh = parseMachineFacts('root@server1', FRESH);
const options: PreflightOptions = {
  name: undefined,
  address: undefined,
  storeSize: undefined,
  caDigest: 'ours',
  nodes: [{ name: 'server0', address: '10.0.0.9' }],
  inspectionStartedAt: 999.2,
  inspectionFinishedAt: 1001.5,
};
const node = { name: 'server1', address: '10.0.0.1' };

it('parses the output of inspect.sh, and rejects other output', () => {
  expect(fresh).toEqual({
    clock: 1000,
    isRoot: true,
    bootId: '',
    hasSystemd: false,
    aptLock: '',
    image: '',
    running: '',
    version: '',
    systems: ['debian'],
    title: 'Debian GNU/Linux 13 (trixie)',
    arch: 'x86_64',
    host: 'server1',
    sshAddress: '10.0.0.1',
    addresses: ['10.0.0.1', '192.0.2.1'],
    free: 40 * GIB,
    hasBtrfs: true,
    hasStore: false,
    node: { name: '', address: '' },
    caDigest: '',
    files: '',
    docker: '',
    containers: [],
    imageDisks: [],
    consul: 'open',
    dockerVariant: '',
    listening: [{ port: 22, program: 'sshd' }],
  });
  expect(() => parseMachineFacts('root@server1', 'This account is not available.\n')).toThrow(
    'Cannot inspect root@server1: it did not return the expected system information.\n    This account is not available.',
  );
});

it('defaults to the host name and the address that SSH connected to', () => {
  expect(runPreflightChecks(fresh, options)).toEqual({ ...node, isNode: false, problems: [] });
  expect(runPreflightChecks(fresh, { ...options, name: 'a', address: '192.0.2.1' })).toEqual({
    name: 'a',
    address: '192.0.2.1',
    isNode: false,
    problems: [],
  });
});

it('accepts an existing node of the cluster although its ports and disk are in use', () => {
  const facts = {
    ...fresh,
    node,
    caDigest: 'ours',
    listening: [{ port: 7700, program: 'node' }],
    free: GIB,
  };
  expect(runPreflightChecks(facts, options)).toEqual({ ...node, isNode: true, problems: [] });
});

const cases: [string, Partial<MachineFacts>, Partial<PreflightOptions>][] = [
  ['The machine runs Alpine', { systems: ['alpine'], title: 'Alpine Linux v3.22' }, {}],
  ['The SSH user is not root', { isRoot: false }, {}],
  [
    'The machine belongs to another cluster as old',
    {
      caDigest: 'theirs',
      node: { name: 'old', address: '' },
      free: GIB,
      listening: [{ port: 80, program: 'haproxy' }],
    },
    {},
  ],
  ['The machine was set up manually as old (10.0.0.1)', { node: { name: 'old', address: '10.0.0.1' } }, {}],
  [
    'The machine is already node server1 (10.0.0.1) of this cluster',
    { caDigest: 'ours', node },
    { name: 'b' },
  ],
  ['/opt/covey contains files that this command did not install', { files: 'other' }, {}],
  ['"-" is not a valid node name', {}, { name: '-' }],
  ['The node at 10.0.0.9 already has the name server0', {}, { name: 'server0' }],
  [
    'Node server0 already has the address 10.0.0.1',
    {},
    { nodes: [{ name: 'server0', address: '10.0.0.1' }] },
  ],
  [
    "10.0.0.7 is not an address of the machine. Choose one with `--address`. The machine's addresses: 10.0.0.1, 192.0.2.1.",
    {},
    { address: '10.0.0.7' },
  ],
  ['Cannot determine the IPv4 address', { sshAddress: '2001:db8::1' }, {}],
  ['clock is 60 s ahead of the local clock', { clock: 1061 }, {}],
  ['clock is 98 s behind the local clock', { clock: 900 }, {}],
  ['has 9.9 GiB free, but the node needs 10 GiB', { free: 9.9 * GIB }, {}],
  ['has 40 GiB free, but the node needs 56 GiB', {}, { storeSize: 50 * GIB }],
  ['The kernel does not support BTRFS', { hasBtrfs: false }, {}],
  ['Port 80 is in use by nginx', { listening: [{ port: 80, program: 'nginx' }] }, {}],
  ['Port 7756 is in use by java', { listening: [{ port: 7756, program: 'java' }] }, {}],
  ['Port 8503 is in use by java', { listening: [{ port: 8503, program: 'java' }] }, {}],
  ['Docker is installed as a snap', { dockerVariant: 'snap' }, {}],
  ['Docker uses `userns-remap`', { dockerVariant: 'userns-remap' }, {}],
  ['needs 6 GiB, including 6 GiB for images. Free up disk space.', { free: 5 * GIB, hasStore: true }, {}],
  [
    '/var/lib/docker has 2 GiB free, but the node needs 6 GiB for images',
    { imageDisks: parseMachineFacts('a', `${FRESH}imageDisk=2097152 /var/lib/docker`).imageDisks },
    {},
  ],
];
test.each(cases)('reports the problem: %s', (problem, facts, overrides) => {
  const { problems } = runPreflightChecks({ ...fresh, ...facts }, { ...options, ...overrides });
  expect(problems).toEqual([expect.stringContaining(problem)]);
});

it.each([
  ['a clock that is 30 s off', { clock: 1031 }, {}],
  ['a small disk that already has a volume store', { free: 6 * GIB, hasStore: true }, {}],
  ['a small store on a small disk', { free: 7 * GIB }, { storeSize: GIB }],
  ['a port that no node needs', { listening: [{ port: 5432, program: 'postgres' }] }, {}],
  ['a distribution that is derived from Ubuntu', { systems: ['linuxmint', 'ubuntu', 'debian'] }, {}],
])('reports no problem for %s', (_, facts, overrides) => {
  expect(runPreflightChecks({ ...fresh, ...facts }, { ...options, ...overrides }).problems).toEqual([]);
});

it('a witness needs less disk space than another node', () => {
  const problems = (free: number, isWitness: boolean) =>
    runPreflightChecks({ ...fresh, free }, { ...options, isWitness }).problems;
  expect(problems(4 * GIB, true)).toEqual([]);
  expect(problems(4 * GIB, false)).toEqual([expect.stringContaining('needs 10 GiB')]);
  expect(problems(3 * GIB, true)).toEqual([expect.stringContaining('needs 3.3 GiB')]);
});

it.each(['', 'a b', '-a', 'a\nwitness: true', 'z'.repeat(64)])('rejects the zone %j', (zone) => {
  expect(runPreflightChecks(fresh, { ...options, zone }).problems).toEqual([
    expect.stringContaining('is not a valid zone'),
  ]);
});
