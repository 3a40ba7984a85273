import { expect } from 'vitest';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  NODES,
  type PublishedApp,
  publish,
  requestVia,
} from './support.ts';
import { startTraffic } from './traffic.ts';

const REPO = 'hanging';
const HOST = `${REPO}.lab`;
export const SAME_MASTER = ['--master', 'node1', '--slave', 'node2'];
export const OTHER_MASTER = ['--master', 'node2', '--slave', 'node1'];

/** Publishes a release of an app with data, so a deploy stops the previous release first. */
const publishRelease = (name: string, change: (compose: string) => string = (it) => it) =>
  publish(REPO, { compose: change(composeFile(HOST)), release: name });

/** Deploys the app and waits until it responds. */
export async function deployWorkingApp(): Promise<PublishedApp> {
  const app = await publishRelease('one');
  await destroy(app.http);
  await deploy('node3', app.http, ...SAME_MASTER);
  await eventually(
    () => requestVia('node1', { host: HOST, path: '/release' }),
    ({ status }) => status === 200,
  );
  return app;
}

/**
 * Deploys a broken release while clients send requests through all nodes. Checks that the deploy is
 * undone and no request fails. Returns the error output.
 */
export async function expectUndoneWithoutDowntime(
  { http }: PublishedApp,
  change: (compose: string) => string,
  placement: readonly string[],
): Promise<string> {
  await publishRelease('two', change);
  const traffic = startTraffic(HOST, '/release');
  const { exitCode, stderr } = await covey('node3', 'deploy', http, 'master', ...placement);
  const { failed, served } = await traffic.end();
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain('The operation was undone.');
  expect(failed).toEqual([]);
  for (const node of NODES) expect(served[node]).toBeGreaterThan(0);
  const { body } = await requestVia('node3', { host: HOST, path: '/release' });
  expect(body.trim()).toBe('one');
  return stderr;
}

/** Points the site to a port on which the app does not listen. */
export const withWrongPort = (compose: string) => compose.replace('$CONTAINER:8000', '$CONTAINER:8001');
export const IDLE_ERROR = /did not respond on port 8001 within \d+ s, and is idle/;
