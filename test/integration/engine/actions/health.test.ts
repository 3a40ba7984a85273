import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ensureImages } from '../../../../lab/host/images.ts';
import { images } from '../../../../lab/settings.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { healthStep, waitUntilUp } from '../../../../src/engine/actions/health.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { type AppContainer, NETWORK, PORT, startApp } from '../app-container.ts';

const engine = createDockerEngine();
const { signal } = new AbortController();
let app: AppContainer | undefined;
beforeAll(() => ensureImages(() => undefined, undefined, images.node), 600_000);
afterEach(() => app?.remove());

/**
 * Starts waiting for the app's container, to which a site sends requests. Without the site, the
 * container would have to run for an hour.
 */
function startWaiting(
  { project, name }: AppContainer,
  {
    http = true,
    timeout = 60_000,
    hangTimeoutMs,
  }: { http?: boolean; timeout?: number; hangTimeoutMs?: number } = {},
) {
  const reported: string[] = [];
  const sites = [{ container: name, port: PORT, http }];
  const deps = { engine, health: { timeout, steady: 3_600_000 } };
  const report = (detail: string) => void reported.push(detail);
  return {
    reported,
    up: waitUntilUp(deps, { project, sites, hangTimeoutMs }, { signal, report }, NETWORK),
  };
}

it('waits for a container that opens its port late', async () => {
  app = await startApp({ LATE: '1' });
  const { name, listen, ask } = app;
  const { reported, up } = startWaiting(app);
  await expect.poll(() => reported, { timeout: 10_000 }).toEqual([`waiting for ${name}`]);
  await expect(ask('/')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  await listen();
  await up;
  expect(await ask('/')).toBe('0');
});

it.each([
  ['treats an HTTP 500 response as ready', { STATUS: '500' }, true],
  ['treats an accepted connection as ready if the site does not use plain HTTP', { SILENT: '/' }, false],
])('%s', async (_, env, http) => {
  app = await startApp(env);
  await startWaiting(app, { http }).up;
});

it.each([
  ['a container that does not listen', { LATE: '1' }],
  ['a container that accepts connections but never responds', { SILENT: '/' }],
])('%s fails at the timeout', async (_, env) => {
  app = await startApp(env);
  await expect(startWaiting(app, { timeout: 1_500 }).up).rejects.toMatchObject({
    code: 'failed',
    message: `Container ${app.name} did not respond on port 8080 within 1.5 s.`,
    hint: expect.stringContaining('that the app listens on all addresses'),
  });
});

describe('the health check while requests are held', () => {
  it.each([
    ['a container that does not listen', { LATE: '1' }],
    ['a container that accepts connections but never responds', { SILENT: '/' }],
  ])('%s fails early if it is idle', async (_, env) => {
    app = await startApp(env);
    await expect(startWaiting(app, { hangTimeoutMs: 1_000 }).up).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringMatching(
        `^Container ${app.name} did not respond on port 8080 within \\d+ s, and is idle while requests are held\\.$`,
      ),
      hint: expect.stringContaining('give it a healthcheck, or increase `cutover.hold`'),
    });
  });

  it('derives the hang timeout from how long the requests have been held', async () => {
    app = await startApp({ LATE: '1' });
    const { name, project } = app;
    const deps = { engine, health: { timeout: 60_000, steady: 0 }, cutover: { hold: 20_000, drain: 0 } };
    const sites = [{ container: name, port: PORT, http: true }];
    const mandate = { app: 'shop', fence: 1, operation: 'o' };
    const startedAt = performance.now();
    const running = healthStep.run(
      deps as unknown as StepFakes,
      { kind: 'health', folder: '', project, sites, waited: 2_000 },
      { signal, report: () => undefined, mandate },
    );
    await expect(running).rejects.toThrow('and is idle while requests are held.');
    // The hold of 20 s, minus 2 s already waited and 12 s for the undo, leaves 6 s.
    expect(performance.now() - startedAt).toBeGreaterThan(5_900);
  });

  it('waits until the full timeout for a busy container', async () => {
    app = await startApp({ LATE: '1', BUSY: '1' });
    await expect(startWaiting(app, { hangTimeoutMs: 1_000, timeout: 9_000 }).up).rejects.toThrow(
      'did not respond on port 8080 within 9 s.',
    );
  });
});
