import { expect, it } from 'vitest';
import { filterStatusForTenant } from '../../../../src/access/response-filters.ts';
import { createTenantView } from '../../../../src/access/tenant-view.ts';
import { toTenantViewApp } from '../../../../src/cluster/tenant-view.ts';
import type { Finding } from '../../../../src/generated/covey/v1/Finding.ts';
import { cronJobs } from '../../../../src/handlers/containers/cron-jobs.ts';
import { runChecks } from '../../../../src/lib/check.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const { signal } = new AbortController();
const record = (fields: object) => JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', ...fields });
const containers = ['shop', 'api'].map((app) => ({ app, state: 'running' }));

const times = { schedule: '0 4 * * 1', timezone: 'UTC' };
const cron = [{ ...times, name: 'mail', service: 'web', command: ['true'] }];
const records = { shop: record({ owner: 'anna', cron, update: times }), api: record({ owner: 'bob', cron }) };

/** Returns the status of a node with these findings: in full, and as the tenant anna sees it. */
async function statusWith(findings: Finding[]) {
  const memory = fakeMemory({ records, nodes: [{ name: 'n1', reachable: true, containers, findings }] });
  const full = await statusFrom(memory);
  const tenantView = createTenantView('anna', { apps: memory.view().apps.map(toTenantViewApp), nodes: [] });
  return { full, anna: filterStatusForTenant(full, tenantView) };
}

it('each failed cron job and update is a problem, and a tenant sees only those of their apps', async () => {
  const kv = fakeKv();
  const failed = (error: string) => ({ schedule: '', at: 1, error });
  kv.write('covey/cron/shop', JSON.stringify({ mail: failed('no route'), ':update': failed('update: 429') }));
  kv.write('covey/cron/api', JSON.stringify({ mail: failed('shop rejected the password hunter2') }));
  const scheduler = cronJobs({
    node: 'n1',
    kv,
    engine: { containers: async () => [], exec: () => expect.unreachable() },
    logger: createLogger({ level: 'silent' }),
    update: () => expect.unreachable(),
    compose: { redactor: () => expect.unreachable() },
    deployRoot: '/deploy',
  });
  await scheduler.jobs(fakeMemory({ records }).view());
  const [finding] = await runChecks(scheduler.checks, signal);
  const { full, anna } = await statusWith([...(finding?.apps ?? [])]);
  expect(identities(full.details)).toEqual([
    'cron-job-failed shop n1 mail',
    'update-failed shop n1',
    'cron-job-failed api n1 mail',
  ]);
  expect(anna.problems).toEqual([
    'On n1, cron job mail of shop failed: no route. Run `covey app history shop` for details.',
    expect.stringContaining('update: 429'),
  ]);
  expect(JSON.stringify(anna)).not.toContain('hunter2');
});

it("an older peer's finding about several apps is a problem that no tenant sees", async () => {
  const found = 'shop: no route; api: hunter2';
  const { full, anna } = await statusWith([{ check: 'commands by the clock', state: 'error', found }]);
  expect(full.details).toMatchObject([{ reason: 'check-failed', message: expect.stringContaining(found) }]);
  expect(anna).toMatchObject({ details: [], problems: [], times: [] });
});

it("a newer peer's finding with an unknown reason is still a problem of its app", async () => {
  const { anna } = await statusWith([{ check: 'new', state: 'error', app: 'shop', reason: 'unheard-of' }]);
  expect(identities(anna.details)).toEqual(['check-failed shop n1 new']);
});

it('a finding about a swarm key has no app', async () => {
  const finding = { state: 'error', app: 'swarm/a', reason: 'bind-address-missing', subject: '::2' };
  expect((await statusWith([finding])).full.details?.[0]).not.toHaveProperty('app');
});

it('a host with client certificates whose apps run on different nodes is a problem of each app', async () => {
  const domains = ['shop.example'];
  const caddyfile = 'shop.example {\n\ttls {\n\t\tclient_auth {\n\t\t\tmode require\n\t\t}\n\t}\n}';
  const memory = fakeMemory({
    records: { shop: record({ domains, caddyfile }), api: record({ domains, master: 'n2' }) },
    nodes: ['n1', 'n2'].map((name) => ({ name, reachable: true, containers })),
  });
  const { details, kinds } = await statusFrom(memory);
  expect(identities(details)).toEqual(['host-split shop n1 shop.example', 'host-split api n2 shop.example']);
  expect(kinds).toEqual(['route', 'route']);
});
