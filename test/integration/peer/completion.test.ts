import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { beforeAll, describe, expect, test } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { cliPath } from '../../support/built-package.ts';
import { certificates, covey, peerArgs, startFakePeer, useCertificates } from '../cli/run-cli.ts';

useCertificates();

const apps = [
  { name: 'shop_master.ddb14', master: 'node1' },
  { name: 'shop_qualif.4f94d', master: 'node2' },
  { name: 'blog_master.c83c5', master: 'node1', services: ['db', 'web'] },
];
const nodes = [
  { name: 'node1', state: 'alive' },
  { name: 'node2', state: 'failed' },
];
const startPeerWithApps = () =>
  startFakePeer({ Apps: async () => ({ apps }), Nodes: async () => ({ nodes }) });

describe('covey complete', () => {
  test('completes app and node names from the peer given on the command line', async () => {
    const fakePeer = await startPeerWithApps();
    const { stdout } = await covey(['complete', '--', ...peerArgs(fakePeer), 'volume', 'list', 'shop']);
    expect(stdout).toBe('shop_master.ddb14\ton node1\nshop_qualif.4f94d\ton node2');
    const equals = await covey(['complete', '--', 'app', 'deploy', ...peerArgs(fakePeer), '--master=no']);
    expect(equals.stdout).toBe('--master=node1\talive\n--master=node2\tfailed');
    for (const command of ['logs', 'exec']) {
      const named = await covey(['complete', '--', command, ...peerArgs(fakePeer), '--node', 'node2']);
      expect(named.stdout).toBe('node2\tfailed');
    }
  });

  test.each([
    ['the peer is unreachable', ['--peer', '127.0.0.1:1']],
    ['the certificates are missing', ['--tls-dir', '/nowhere']],
    ['an earlier argument is invalid', ['--peer', 'a:b']],
  ])('prints nothing if %s', async (_, options) => {
    const silent = { exitCode: 0, stdout: '', stderr: '' };
    expect(await covey(['complete', '--', ...options, 'volume', 'list', ''])).toMatchObject(silent);
  });

  test('prints nothing if the peer returns an error', async () => {
    const fakePeer = await startFakePeer({});
    const result = await covey(['complete', '--', ...peerArgs(fakePeer), 'volume', 'list', '']);
    expect(result).toMatchObject({ exitCode: 0, stdout: '', stderr: '' });
  });
});

describe('bash completion', () => {
  let bin: string;
  beforeAll(async () => {
    bin = certificates.dir('bin');
    await mkdir(bin);
    await writeFile(`${bin}/covey`, `#!/bin/sh\nexec '${process.execPath}' '${cliPath}' "$@"\n`);
    await chmod(`${bin}/covey`, 0o755);
  });

  /** Returns the completions that the Tab key offers at the end of `line`. */
  async function tab(line: string): Promise<string[]> {
    // Calls the completion function as bash does, with the line split into words by bash.
    const script = `eval "$(covey completion bash)"
COMP_LINE=$1 COMP_POINT=\${#1} COMP_WORDS=($1) COMP_CWORD=\${#COMP_WORDS[@]}
$(complete -p covey | sed -E 's/.*-F ([^ ]+) .*/\\1/') covey '' ''
printf '%s\\n' "\${COMPREPLY[@]}"`;
    const { stdout } = await execa('bash', ['-c', script, 'bash', line], {
      cwd: fileURLToPath(new URL('../../..', import.meta.url)),
      env: {
        PATH: `${bin}:${dirname(process.execPath)}:/usr/bin:/bin`,
        COVEY_TLS_DIR: certificates.dir('alice'),
      },
      extendEnv: false,
    });
    return stdout.split('\n');
  }

  test('completes commands, options, choices and paths', async () => {
    expect(await tab('covey s')).toEqual(['status', 'start', 'stop', 'secret', 'snapshot']);
    expect(await tab('covey app deploy --m')).toEqual(['--master']);
    expect(await tab('covey app maintenance ')).toEqual(['on', 'off']);
    expect(await tab('covey check do')).toEqual(['docs']);
    expect(await tab('covey app list --ca packa')).toEqual(
      expect.arrayContaining(['package.json', 'package-lock.json']),
    );
  });

  test('completes names on lines that contain ":" and "=", where bash splits words', async () => {
    const fakePeer = await startPeerWithApps();
    const [option, peer] = peerArgs(fakePeer);
    expect(await tab(`covey ${option} ${peer} volume list blog`)).toEqual(['blog_master.c83c5']);
    expect(await tab(`covey ${option} ${peer} app deploy repo main --master=`)).toEqual(['node1', 'node2']);
    expect(await tab(`covey ${option} ${peer} stop blog `)).toEqual(['db', 'web']);
    expect(await tab(`covey ${option} ${peer} cp a blo`)).toEqual(['blog_master.c83c5:']);
    expect(await tab(`covey ${option} ${peer} cp a blog:w`)).toEqual(['web:']);
  });
});

describe.each([
  ['zsh', '-n'],
  ['fish', '--no-execute'],
])('%s completion', (shell, parseOnlyFlag) => {
  beforeAll(() => aptInstall([shell]), 300_000);

  test('prints a script that the shell can parse', async () => {
    const { stdout } = await covey(['completion', shell]);
    const file = certificates.dir(`covey.${shell}`);
    // The script is passed as a file, because fish cannot read from the kind of pipe that Node.js
    // creates.
    await writeFile(file, stdout);
    await execa(shell, [parseOnlyFlag, file]);
  });
});
