import { execa } from 'execa';
import { expect, test } from 'vitest';
import { shellQuote } from '../../../src/lib/shell-quote.ts';
import { cliPath } from '../../support/built-package.ts';
import { certificates, covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

/** Starts a peer with these apps. Without them, the peer fails to list its apps. */
async function startPeer(names: string[] | undefined) {
  const shown: string[] = [];
  const peer = await startFakePeer({
    ...(names && { Apps: async () => ({ apps: names.map((name) => ({ name })) }) }),
    App: async ({ app }) => {
      shown.push(app);
      return { app: { name: app } };
    },
  });
  return { shown, args: peerArgs(peer) };
}

test.each([
  [['listmonk'], []],
  [['list_a.11111', 'list_b.22222'], []],
  [['list', 'listmonk'], ['list']],
  [['list_main.11111'], ['list_main.11111']],
  [undefined, ['list']],
])('with the apps %j, covey app list shows the details of %j', async (names, expected) => {
  const { shown, args } = await startPeer(names);
  expect(await covey(['app', 'list', ...args])).toMatchObject({ exitCode: 0, stderr: '' });
  expect(shown).toEqual(expected);
});

test('on a terminal, a note names the spelling that runs the subcommand', async () => {
  const { args } = await startPeer(['list']);
  const line = [process.execPath, cliPath, 'app', 'list'].map(shellQuote).join(' ');
  const { stdout } = await execa('script', ['-qec', line, '/dev/null'], {
    env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice'), COVEY_PEERS: args[1] ?? '' },
    extendEnv: false,
    stdin: 'ignore',
  });
  expect(stdout).toContain('"list" refers to the app list. To list the apps, run `covey apps`.');
});
