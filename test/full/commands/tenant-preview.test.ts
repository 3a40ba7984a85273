import { afterAll, beforeAll, expect, it } from 'vitest';
import { TENANT_FIREWALL_RULES } from '../../../src/handlers/tenants/firewall.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import {
  composeFile,
  covey,
  destroy,
  dropSnapshots,
  eventually,
  must,
  type PublishedApp,
  publish,
  record,
  runOn,
} from '../../e2e/support.ts';

const REPO = 'confined';
const TENANT = 'previewed';
const OPERATOR = 'departing';
const BASE = `${REGISTRY}/debian:1`;
const files = { Dockerfile: `FROM ${BASE}\nCOPY server.pl release /srv/\nCMD ["perl", "/srv/server.pl"]\n` };

let app: PublishedApp;
let preview: PublishedApp;

const cli = (...args: string[]) => must('node1', 'covey', ...args);
const cliAs = async (user: string, ...args: string[]) =>
  must('node1', 'env', `COVEY_TOKEN=${(await cli('user', 'token', 'add', user)).trim()}`, 'covey', ...args);
const problems = async (): Promise<Record<string, string>[]> =>
  JSON.parse((await covey('node1', 'status', '--json')).stdout).details;
const commandIn = (text = '') => /`(.+?)`/.exec(text)?.[1] ?? 'false';

async function clean(): Promise<void> {
  for (const rule of TENANT_FIREWALL_RULES) await runOn('node1', rule.replace(' -I ', ' -D ').split(' '));
  for (const branch of ['cart', 'root', 'master']) await destroy(app.http, branch);
  for (const each of [app, preview]) await dropSnapshots(each);
  for (const user of [TENANT, OPERATOR]) await covey('node1', 'user', 'remove', user);
}

beforeAll(async () => {
  app = await publish(REPO, { files });
  preview = await publish(REPO, { files, branch: 'cart' });
  await publish(REPO, {
    files,
    compose: composeFile('confined.lab', '    cap_add: [NET_ADMIN]'),
    branch: 'root',
  });
  await clean();
  await startRegistry('node1');
  await push('node1', 'debian:trixie-slim', BASE);
  const domains = ['--domain', 'confined.lab', '--domain', '*.confined.lab'];
  await cli('user', 'add', TENANT, '--role', 'tenant', '--repo', app.http, ...domains);
  await cli('user', 'add', OPERATOR, '--role', 'operator');
  // As version 0.3.0 left them: an app of the tenant, and an operator's preview without an owner.
  await cli('app', 'deploy', app.http, 'master', '--master', 'node1');
  await cliAs(OPERATOR, 'app', 'preview', app.name, 'cart');
  const owned = JSON.stringify({ ...(await record(app.name)), owner: TENANT });
  await must('node1', 'consul', 'kv', 'put', `app/${app.name}`, owned);
});
afterAll(async () => {
  await clean();
  await stopRegistry('node1');
});

it("applies the tenant policy to an operator's new preview of an app without settings", async () => {
  const { exitCode, stderr } = await covey('node1', 'app', 'preview', app.name, 'root');
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain('cap_add');
});

it('reports automatic deploys whose user may no longer deploy, with a command that resumes them', async () => {
  const denied = async () => (await problems()).filter(({ reason }) => reason === 'automation-denied');
  await cli('user', 'set', OPERATOR, '--role', 'viewer');
  const [problem] = await eventually(denied, ({ length }) => length > 0);
  expect(problem?.message).toContain(`${OPERATOR} has the role viewer`);
  await must('node1', 'sh', '-c', commandIn(problem?.fix));
  await eventually(denied, ({ length }) => length === 0);
});

it('reports an unconfined preview, with a command that confines it', async () => {
  const problem = (await problems()).find(({ reason }) => reason === 'preview-unconfined');
  await must('node1', 'sh', '-c', commandIn(problem?.fix));
  expect(await record(preview.name)).toMatchObject({ owner: TENANT });
  const [{ HostConfig }] = JSON.parse(await must('node1', 'docker', 'inspect', `${preview.project}-web-1`));
  expect(HostConfig).toMatchObject({ Memory: 512 * 1024 ** 2, SecurityOpt: ['no-new-privileges:true'] });
});

it('reports missing firewall rules, with a command that adds them', async () => {
  const CHECK = 'ports for tenants';
  const notice = async () =>
    (await problems()).find(({ node, subject }) => node === 'node1' && subject === CHECK);
  const finding = async () =>
    JSON.parse((await covey('node1', 'node', 'doctor', 'node1', '--json')).stdout).findings.find(
      ({ check }: { check: string }) => check === CHECK,
    );
  expect((await eventually(notice, Boolean, 90_000))?.message).toContain("the cloud's metadata service");
  await must('node1', 'sh', '-c', commandIn((await finding()).hint));
  expect(await finding()).toMatchObject({ state: 'ok', found: expect.stringContaining('in place') });
});
