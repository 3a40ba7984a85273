import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  deployWorkingApp,
  expectUndoneWithoutDowntime,
  IDLE_ERROR,
  OTHER_MASTER,
  withWrongPort,
} from '../e2e/hanging-app.ts';
import { destroy, type PublishedApp } from '../e2e/support.ts';

let app: PublishedApp;
beforeAll(async () => {
  app = await deployWorkingApp();
});
afterAll(() => destroy(app.http));

it('a move is undone without a failed request if the release does not respond on the new master', async () => {
  expect(await expectUndoneWithoutDowntime(app, withWrongPort, OTHER_MASTER)).toMatch(IDLE_ERROR);
});
