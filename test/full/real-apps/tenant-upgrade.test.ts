// A tenant rehearses and converts PostgreSQL. Their images must come from a registry.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { covey as coveyOn, must, record } from '../../e2e/support.ts';
import { fetchPage, removeApp } from '../../e2e/up/laptop.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import { useDeployment } from '../../real-apps/deployment.ts';
import { loadImage } from '../../real-apps/images.ts';

const NAME = 'hosted';
const TENANT = 'hoster';
const HOST = 'reader.hoster.lab';
const IMAGES = ['miniflux/miniflux:covey-lab', 'postgres:15-covey-lab', 'postgres:17-covey-lab'];
const reader = useDeployment('miniflux', NAME);
let token = '';

async function asTenant(...args: string[]): Promise<string> {
  const { exitCode, all } = await reader.laptop.attempt(NAME, args, { COVEY_TOKEN: token });
  expect(exitCode, all).toBe(0);
  return all;
}

const sql = (query: string) =>
  reader.covey('exec', NAME, 'db', '--', 'psql', '-At', '-U', 'reader', '-c', query);
const useVersion = (major: number) =>
  reader.editService('db', { image: `${REGISTRY}/postgres:${major}-covey-lab` });

beforeAll(async () => {
  await loadImage('postgres-15');
  await startRegistry('node1');
  for (const image of IMAGES) await push('node1', image, `${REGISTRY}/${image}`);
  await coveyOn('node1', 'user', 'remove', TENANT);
  const limits = ['--repo', 'covey:*', '--domain', '*.hoster.lab', '--apps', '1', '--memory', '2G'];
  await must('node1', 'covey', 'user', 'add', TENANT, '--role', 'tenant', ...limits);
  token = (await must('node1', 'covey', 'user', 'token', 'add', TENANT)).trim();
  await reader.editService('miniflux', { image: `${REGISTRY}/${IMAGES[0]}` });
  await useVersion(15);
});
afterAll(async () => {
  await removeApp(NAME);
  await coveyOn('node1', 'user', 'remove', TENANT);
  await stopRegistry('node1');
});

it("rehearses a tenant's upgrade on the slave, and then converts the data", async () => {
  await asTenant('up', '--domain', HOST, '--master', 'node1', '--slave', 'node2', '--yes');
  expect(await record(NAME)).toMatchObject({ owner: TENANT });
  await sql('CREATE TABLE notes AS SELECT generate_series(1, 1000)');
  await useVersion(17);
  expect(await asTenant('up', '--rehearse', '--yes')).toContain('The release works on node2');
  const facts = "SELECT current_setting('server_version_num')::int / 10000, count(*) FROM notes";
  expect(await sql(facts)).toBe('17|1000');
  expect(await fetchPage(GATEWAY, HOST, '/healthcheck')).toBe('OK');
});
