import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { answeringApp, elsewhere, failsUnnoticed, IDLE, STAYS } from './hanging-app.ts';
import { destroy, type PublishedApp } from './support.ts';

let app: PublishedApp;
beforeAll(async () => {
  app = await answeringApp();
});
afterAll(() => destroy(app.http));

describe('a deploy of an app with data is undone without a failed request', () => {
  it('if the new release runs but does not respond', async () => {
    expect(await failsUnnoticed(app, elsewhere, STAYS)).toMatch(IDLE);
  });

  it('if the new release exits immediately with status 0', async () => {
    const exitsAtOnce = (compose: string) =>
      compose.replace('restart: unless-stopped', 'restart: "no"\n    command: "true"');
    expect(await failsUnnoticed(app, exitsAtOnce, STAYS)).toContain('exited with status 0');
  });
});
