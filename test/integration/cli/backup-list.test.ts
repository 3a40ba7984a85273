import { expect, test } from 'vitest';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

test('`covey backup list` marks only the backups of an earlier app with the same name', async () => {
  const backup = { app: 'shop', node: 'n1', at: 1 };
  const served = await startFakePeer({
    Apps: async () => ({ apps: [{ name: 'shop' }] }),
    Backups: async () => ({
      backups: [
        { ...backup, id: 'old', earlierApp: true },
        { ...backup, id: 'new' },
      ],
    }),
  });
  const { stdout } = await covey(['backup', 'list', 'shop', ...peerArgs(served)]);
  expect(stdout).toMatch(/^shop \(earlier app\) .* old$/m);
  expect(stdout).toMatch(/^shop +1970.* new$/m);
});
