import { afterAll, beforeAll, expect, it } from 'vitest';
import { answeringApp, elsewhere, failsUnnoticed, IDLE, MOVES } from '../e2e/hanging-app.ts';
import { destroy, type PublishedApp } from '../e2e/support.ts';

let app: PublishedApp;
beforeAll(async () => {
  app = await answeringApp();
});
afterAll(() => destroy(app.http));

it('a move is undone without a failed request if the release does not respond on the new master', async () => {
  expect(await failsUnnoticed(app, elsewhere, MOVES)).toMatch(IDLE);
});
