import { execa } from 'execa';
import { expect, it } from 'vitest';
import { shellQuote } from '../../../src/lib/shell-quote.ts';
import { cliPath } from '../../support/built-package.ts';
import { certificates, covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

async function startSurvivor() {
  const confirmed: string[][] = [];
  const served = await startFakePeer({
    RecoverCluster: async ({ planOnly, lost }) => {
      if (!planOnly) confirmed.push(lost);
      const apps = [{ app: 'shop', effect: 'Stays down.', fix: 'Fail over.' }];
      return { survivors: ['c'], lost: ['a', 'b'], responding: ['b'], apps, backupDirectory: '/saved' };
    },
    Apps: async () => ({}),
    Status: async () => ({}),
    Volumes: async () => ({}),
  });
  return { confirmed, args: ['cluster', 'recover', ...peerArgs(served)] };
}

it('cluster recover changes nothing with --plan, or without a confirmation', async () => {
  const { confirmed, args } = await startSurvivor();
  const { stdout } = await covey([...args, '--plan']);
  expect(stdout).toMatch(
    /Lost nodes: a, b\n {2}shop: Stays down.\n {4}Fail over.*responds at the address of b/s,
  );
  expect((await covey(args)).exitCode).toBe(65);
  expect(confirmed).toEqual([]);
});

it('cluster recover sends the names from --confirm-lost, or those typed in a terminal', async () => {
  const { confirmed, args } = await startSurvivor();
  const { stdout } = await covey([...args, '--confirm-lost', 'a,b', '--json']);
  expect(JSON.parse(stdout.split('\n').at(-1) ?? '')).toMatchObject({ survivors: ['c'] });
  const command = [process.execPath, cliPath, ...args].map(shellQuote).join(' ');
  const terminal = execa('script', ['-qec', command, '/dev/null'], {
    env: { COVEY_TLS_DIR: certificates.dir('alice') },
  });
  terminal.stdout.on(
    'data',
    (text) => String(text).includes('type the names') && terminal.stdin.write('b, a\r'),
  );
  expect((await terminal).stdout).toContain('Recovered the cluster on c.');
  expect(confirmed).toEqual([
    ['a', 'b'],
    ['b', 'a'],
  ]);
});

it('cluster rejoin is rejected on a machine that is not excluded', async () => {
  const { exitCode } = await covey(['cluster', 'rejoin'], { COVEY_STATE: certificates.dir('alice') });
  expect(exitCode).toBe(72);
});
