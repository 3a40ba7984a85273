// A tenant rehearses and converts PostgreSQL. Their base images must come from a registry.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { covey as coveyOn, must, record } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { FIRST_PLACEMENT } from '../../real-apps/deployment.ts';
import { loadImage } from '../../real-apps/images.ts';

const NAME = 'hosted';
const TENANT = 'hoster';
const COMPOSE = `services:
  db:
    build: .
    environment: { POSTGRES_PASSWORD: sesame }
    volumes: ["database:/var/lib/postgresql/data"]
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1], interval: 1s, retries: 60 }
volumes:
  database:
`;
let laptop: Laptop;
let token = '';

const imageOf = (major: number) => `postgres:${major}-covey-lab`;
const sql = (query: string) =>
  laptop.covey(NAME, 'exec', NAME, 'db', '--', 'psql', '-At', '-U', 'postgres', '-c', query);

/** Deploys this version as the tenant. */
async function up(major: number, ...flags: string[]): Promise<string> {
  await laptop.write(NAME, { 'compose.yaml': COMPOSE, Dockerfile: `FROM ${REGISTRY}/${imageOf(major)}\n` });
  const { exitCode, all } = await laptop.attempt(NAME, ['up', ...flags], { COVEY_TOKEN: token });
  expect(exitCode, all).toBe(0);
  return all;
}

async function removeAll(): Promise<void> {
  await removeApp(NAME);
  await coveyOn('node1', 'user', 'remove', TENANT);
}

beforeAll(async () => {
  await Promise.all([loadImage('postgres-15'), loadImage('postgres'), startRegistry('node1'), removeAll()]);
  for (const image of [15, 17].map(imageOf)) await push('node1', image, `${REGISTRY}/${image}`);
  await must('node1', 'covey', 'user', 'add', TENANT, '--role', 'tenant', '--repo', 'covey:*');
  token = (await must('node1', 'covey', 'user', 'token', 'add', TENANT)).trim();
  laptop = await createLaptop();
});
afterAll(async () => {
  await removeAll();
  await stopRegistry('node1');
  await laptop.remove();
});

it("rehearses a tenant's upgrade on the slave, and then converts the data", async () => {
  await up(15, ...FIRST_PLACEMENT);
  expect(await record(NAME)).toMatchObject({ owner: TENANT });
  await sql('CREATE TABLE notes AS SELECT generate_series(1, 1000)');
  expect(await up(17, '--rehearse', '--yes')).toContain('The release works on node2');
  const facts = "SELECT current_setting('server_version_num')::int / 10000, count(*) FROM notes";
  expect(await sql(facts)).toBe('17|1000');
});
