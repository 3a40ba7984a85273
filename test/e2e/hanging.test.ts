import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  deployWorkingApp,
  expectUndoneWithoutDowntime,
  IDLE_ERROR,
  OTHER_MASTER,
  SAME_MASTER,
  withWrongPort,
} from './hanging-app.ts';
import { destroy, type PublishedApp } from './support.ts';

let app: PublishedApp;
beforeAll(async () => {
  app = await deployWorkingApp();
});
afterAll(() => destroy(app.http));

describe('a deploy of an app with data is undone without a failed request', () => {
  it('if the new release runs but does not respond', async () => {
    expect(await expectUndoneWithoutDowntime(app, withWrongPort, SAME_MASTER)).toMatch(IDLE_ERROR);
  });

  it('if the new release exits immediately with status 0', async () => {
    const exitsAtOnce = (compose: string) =>
      compose.replace('restart: unless-stopped', 'restart: "no"\n    command: "true"');
    expect(await expectUndoneWithoutDowntime(app, exitsAtOnce, SAME_MASTER)).toContain(
      'exited with status 0',
    );
  });
});

it('a move is undone without a failed request if the release does not respond on the new master', async () => {
  expect(await expectUndoneWithoutDowntime(app, withWrongPort, OTHER_MASTER)).toMatch(IDLE_ERROR);
});
