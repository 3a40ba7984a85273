import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  type PublishedApp,
  publish,
} from '../../e2e/support.ts';

const RUNS = 'trap "echo bye one; exit" TERM; echo hello one; sleep 999 & wait';
const CRASHES = 'echo cannot start; exit 1';

function publishWorker(release: string, command: string): Promise<PublishedApp> {
  const worker = `  worker:\n    build: .\n    restart: always\n    command: ['sh', '-c', '${command}']`;
  return publish('previous-logs', { release, compose: composeFile('previous-logs.lab', worker) });
}

let app: PublishedApp;
const workerLog = (...args: string[]) => must('node3', 'covey', 'logs', app.name, 'worker', ...args);

beforeAll(async () => {
  app = await publishWorker('one', RUNS);
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
});
afterAll(async () => {
  await destroy(app.http);
  await dropSnapshots(app);
});

describe('covey logs --previous', () => {
  it('shows a failed release, and the shutdown of the release before it', async () => {
    await publishWorker('two', CRASHES);
    const { stderr } = await covey('node3', 'app', 'deploy', app.http, 'master');
    expect(stderr).toContain('--previous --failed');
    expect(await workerLog('--previous')).toMatch(/\(good\).*hello one.*bye one.*\(failed\).*cannot start/s);
    const line = JSON.parse(await workerLog('--failed', '--tail', '1', '--json'));
    expect(line).toMatchObject({ failed: true, node: 'node1', service: 'worker', line: 'cannot start' });
  });

  it('reads from the old master after a move and a restart of its peer', async () => {
    await must('node3', 'covey', 'move', app.name, '--to', 'node2', '--same-commit', '--wait');
    await must('node1', 'docker', 'restart', 'covey-peer');
    await waitForPeer('node1');
    const { stdout } = await eventually(
      () => covey('node3', 'logs', app.name, 'worker', '--last-good'),
      ({ exitCode }) => exitCode === 0,
    );
    expect(stdout).toMatch(/on node1 .*hello one.*bye one/s);
    expect(stdout).not.toContain('cannot start');
  });
});
