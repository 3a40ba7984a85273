import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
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
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';

const RUNS = 'trap "echo bye one; exit" TERM; echo hello one; sleep 999 & wait';
const CRASHES = 'echo cannot start; exit 1';

function publishWorker(release: string, command: string): Promise<PublishedApp> {
  const worker = `  worker:\n    build: .\n    restart: always\n    command: ['sh', '-c', '${command}']`;
  return publish('previous-logs', { release, compose: composeFile('previous-logs.lab', worker) });
}

let app: PublishedApp;
const workerLog = (...args: string[]) =>
  must('node3', 'covey', 'logs', app.name, '--service', 'worker', ...args);

beforeAll(async () => {
  app = await publishWorker('one', RUNS);
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
});
afterAll(async () => {
  await destroy(app.http);
  await dropSnapshots(app);
});

describe('covey logs --previous', () => {
  it('shows a failed release, and the shutdown of the release before it', async () => {
    await publishWorker('two', CRASHES);
    const { stderr } = await covey(
      'node3',
      'deploy',
      app.http,
      'master',
      '--master',
      'node1',
      '--slave',
      'node2',
    );
    expect(stderr).toContain('--previous --failed');
    expect(await workerLog('--previous')).toMatch(/\(good\).*hello one.*bye one.*\(failed\).*cannot start/s);
    const line = JSON.parse(await workerLog('--failed', '--tail', '1', '--json'));
    expect(line).toMatchObject({ failed: true, node: 'node1', service: 'worker', line: 'cannot start' });
  });

  it('reads from the old master after a move and a restart of its peer', async () => {
    await must('node3', 'covey', 'move', app.name, '--to', 'node2', '--same-commit', '--wait');
    await must('node1', 'docker', 'restart', 'covey-peer');
    const { stdout } = await eventually(
      () => covey('node3', 'logs', app.name, '--last-good', '--service', 'worker'),
      ({ exitCode }) => exitCode === 0,
    );
    expect(stdout).toMatch(/on node1 .*hello one.*bye one/s);
    expect(stdout).not.toContain('cannot start');
  });
});

describe('a tenant', () => {
  const TENANT = 'logs-agency';
  const BASE = `${REGISTRY}/debian:1`;
  let laptop: Laptop;
  let token = '';
  const asTenant = (...args: string[]) => laptop.attempt('crashing', args, { COVEY_TOKEN: token });

  beforeAll(async () => {
    laptop = await createLaptop();
    await startRegistry('node1');
    await push('node1', 'debian:trixie-slim', BASE);
    await covey('node1', 'user', 'remove', TENANT);
    const limits = ['--repo', 'covey:*', '--domain', '*.agency.lab', '--apps', '1', '--memory', '1G'];
    await must('node1', 'covey', 'user', 'add', TENANT, '--role', 'tenant', ...limits);
    token = (await must('node1', 'covey', 'token', 'add', TENANT)).trim();
    await laptop.write('crashing', {
      'compose.yaml': `services:
  web:
    build: .
    ports: ["80:8000"]
    env_file: .env
    command: ['sh', '-c', 'echo "rejected $$PASSWORD"; exit 1']
`,
      Dockerfile: `FROM ${BASE}\n`,
      '.env': 'PASSWORD=very-secret-value\n',
    });
  });
  afterAll(async () => {
    await removeApp('crashing');
    await covey('node1', 'user', 'remove', TENANT);
    await stopRegistry('node1');
    await laptop.remove();
  });

  it("reads their failed first deploy without its secrets, and not another owner's logs", async () => {
    const up = await asTenant('up', '--domain', 'crashing.agency.lab', '--master', 'node1', '--yes');
    expect(up.all).toContain('--previous --failed');
    const logs = await asTenant('logs', 'crashing', '--previous');
    expect(logs.stdout, `${up.all}\n${logs.stderr}`).toContain(`rejected \${PASSWORD}`);
    expect(await asTenant('logs', app.name, '--previous')).toMatchObject({ exitCode: 66, stdout: '' });
  });
});
