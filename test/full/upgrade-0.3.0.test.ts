import { describe, expect, it } from 'vitest';
import { covey, must, record } from '../e2e/support.ts';
import { testUpgradeFrom } from './upgrade.ts';
import {
  APP,
  createAppWithSettings,
  expectApp,
  inContainer,
  testAppAfterUpgrade,
  up,
  writeProject,
} from './upgrade-app.ts';

describe('an upgrade from 0.3.0', () => {
  testUpgradeFrom('0.3.0', createAppWithSettings);
  testAppAfterUpgrade();

  it('a move is refused once the app has written to a file that the old version left unprotected', async () => {
    await inContainer('echo written >>/srv/app.sqlite');
    const { exitCode, stderr } = await covey('node1', 'move', APP, '--to', 'node2');
    expect(stderr).toContain('app.sqlite');
    expect(exitCode).not.toBe(0);
    expect(await record(APP)).toMatchObject({ master: 'node1' });
  });

  it('`covey up` in the same directory deploys without a question, and protects that file', async () => {
    await writeProject({ release: 'three\n' });
    await up();
    await must('node1', 'covey', 'move', APP, '--to', 'node2');
    await expectApp('three\n', 'seeded\ntext=first\n');
    expect(await inContainer('cat /srv/app.sqlite')).toBe('uploaded\nwritten\n');
  });
});
