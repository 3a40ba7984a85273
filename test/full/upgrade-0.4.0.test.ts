import { describe, expect, it } from 'vitest';
import { must } from '../e2e/support.ts';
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

describe('an upgrade from 0.4.0', () => {
  testUpgradeFrom('0.4.0', createAppWithSettings);
  testAppAfterUpgrade();

  it('a data file that the old version protected keeps its writes in a move and in `covey up`', async () => {
    await inContainer('echo written >>/srv/app.sqlite');
    await must('node1', 'covey', 'move', APP, '--to', 'node2');
    await writeProject({ release: 'three\n' });
    await up();
    await expectApp('three\n', 'seeded\ntext=first\n');
    expect(await inContainer('cat /srv/app.sqlite')).toBe('uploaded\nwritten\n');
  });
});
