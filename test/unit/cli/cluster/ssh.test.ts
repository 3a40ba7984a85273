import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { parseStoreSize } from '../../../../src/cli/cluster/candidates.ts';
import { createSshMachine, sshConnectionError, sshHostOf } from '../../../../src/cli/cluster/ssh.ts';

it.each([
  ['root@server1', 'server1'],
  ['server1', 'server1'],
  ['ssh://root@server1:2222', 'server1'],
  ['root@10.0.0.1', '10.0.0.1'],
  ['root@fd00::1', 'fd00::1'],
])('accepts the SSH destination %s', (target, host) => {
  expect(createSshMachine(target).target).toBe(target);
  expect(sshHostOf(target)).toBe(host);
});

it.each([
  '-oProxyCommand=date',
  'root@',
  'root@server1:2222',
  'a b',
  'root@-x',
  'root@[fd00::1]',
  'root@ab:22',
  '',
])('rejects the SSH destination %j', (target) => {
  expect(() => createSshMachine(target)).toThrow('is not a valid SSH destination.');
});

it.each([
  ['root@a: Permission denied (publickey).', 'ssh-copy-id root@a'],
  ['Host key verification failed.', 'Run `ssh root@a` once, compare the fingerprint'],
  ['@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @\nHost key verification failed.', 'ssh-keygen -R a'],
  ['ssh: Could not resolve hostname a: Name or service not known', 'use the IP address'],
  ['ssh: connect to host a port 22: Connection refused', 'its firewall allows SSH'],
  ['', 'run the command again to resume'],
])('gives a hint for the ssh error %j', (output, hint) => {
  const error = sshConnectionError('root@a', output);
  expect(error).toMatchObject({ code: 'unavailable', hint: expect.stringContaining(hint) });
  expect(error.message).toContain('The SSH connection to root@a');
  expect(error.message).toContain(output.split('\n')[0] || 'was interrupted.');
});

it('the hint for a changed host key includes a non-default port, as known_hosts does', () => {
  const { hint } = sshConnectionError('ssh://root@a:2222', 'REMOTE HOST IDENTIFICATION HAS CHANGED!');
  expect(hint).toContain("ssh-keygen -R '[a]:2222'");
});

it('parses store sizes as truncate does, and rejects invalid ones', () => {
  expect(['5000M', '200G', '2T'].map(parseStoreSize)).toEqual([
    5000 * 1024 ** 2,
    200 * 1024 ** 3,
    2 * 1024 ** 4,
  ]);
  for (const text of ['200', '0G', '1G', '2.5G', 'G', '20 G'])
    expect(() => parseStoreSize(text)).toThrow('is not a valid size for the volume store.');
});

it('covey cluster does not run on a node, which must not have the CA key', () => {
  const { status, stderr } = spawnSync('sh', ['node/covey', 'node', 'add', 'root@a'], {
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([
    72,
    expect.stringContaining('on a node, because it belongs on the machine'),
  ]);
});
