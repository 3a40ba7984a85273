import { mkdtemp, rm, rmdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sshSessionOptions, startSshSession } from '../../../src/cli/cluster/ssh-session.ts';

const { signal } = new AbortController();

it("a session keeps the user's default keys and shared connections, and can open a new connection", async () => {
  const dir = await mkdtemp(join(tmpdir(), 'covey-ssh-config-'));
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await rm(dir, { recursive: true });
  });
  await writeFile(join(dir, 'config'), 'Host shared\nControlPath /own\n');
  await writeFile(join(dir, 'ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${dir}/config "$@"\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${dir}:${process.env.PATH}`);
  startSshSession(['/aws.pem']);

  const shared = await sshSessionOptions('root@a', signal);
  const socket = shared.find((each) => each.startsWith('ControlPath=')).replace('ControlPath=', '');
  // The session removes this directory when its process exits, but vitest kills its workers.
  onTestFinished(() => rmdir(dirname(socket)));
  expect(shared).toEqual(
    expect.arrayContaining([
      'IdentityFile="/aws.pem"',
      'IdentityFile="~/.ssh/id_ed25519"',
      'ControlMaster=auto',
    ]),
  );
  expect((await sshSessionOptions('root@shared', signal)).join()).not.toContain('Control');
  const separate = await sshSessionOptions('root@a', signal, { isShared: false });
  expect(separate.filter((each) => /Control|aws/.test(each))).toEqual([
    'ControlPath=none',
    'IdentityFile="/aws.pem"',
  ]);
});
