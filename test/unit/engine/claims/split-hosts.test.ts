import { describe, expect, it } from 'vitest';
import { MAINTENANCE_PREFIX } from '../../../../src/app/keys.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { checkSplitHosts } from '../../../../src/engine/claims/split-hosts.ts';
import { splitHostProblems } from '../../../../src/handlers/status/status.ts';
import { renderDomainMap } from '../../../../src/render/haproxy/domains.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { aWarning } from '../../../support/warnings.ts';

const HOST = 'shop.example.com';
/** Requests with client certificates cannot be relayed. */
const caddyfile = 'shop.example.com {\n\ttls {\n\t\tclient_auth {\n\t\t\tmode require\n\t\t}\n\t}\n}';

function app(name: string, master: string, more: object = {}) {
  const record = { repo_url: `https://git.example.com/${name}`, branch: 'main', master, domains: [HOST] };
  return { name, record: parseRecord(name, JSON.stringify({ ...record, caddyfile, ...more })) };
}

const balancedOn = (...nodes: string[]) => ({ balanced: { nodes, services: ['web'], hosts: [HOST] } });

interface Situation {
  before?: ReturnType<typeof app>;
  others?: ReturnType<typeof app>[];
  live?: string[];
  maintenance?: string[];
}

/** Runs `api` on n2. By default `front` has the same host on n1. */
function runOnN2(situation: Situation) {
  const { before, others = [app('front', 'n1')], live = ['n1', 'n2'] } = situation;
  const kv = fakeKv();
  for (const name of situation.maintenance ?? []) kv.write(MAINTENANCE_PREFIX + name, '');
  return checkSplitHosts(app('api', 'n2'), others, {
    kv,
    old: before?.record,
    live,
    signal: AbortSignal.timeout(9_000),
  });
}

describe('an operation that would split a shared host', () => {
  const before = app('api', 'n1');

  it('is refused for a move, with the commands that move all of the apps', async () => {
    const others = [app('front', 'n1'), app('blog', 'n1', { domains: ['SHOP.example.com:8443'] })];
    await expect(runOnN2({ before, others })).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining(`${HOST} with front on n1, ${HOST} with blog on n1`),
      hint:
        'To move the apps together, run `covey app maintenance on front && covey app maintenance on blog && ' +
        'covey move api --to n2 --same-commit && covey move front --to n2 --same-commit && ' +
        'covey move blog --to n2 --same-commit && covey app maintenance off front && covey app maintenance off blog`.',
    });
  });

  it.each<[string, Situation, string]>([
    ['a first deploy', {}, '--master n1'],
    ['a deploy that adds the host', { before: app('api', 'n2', { domains: [] }) }, 'covey move api --to n1'],
  ])('is refused for %s', async (_, situation, hint) => {
    await expect(runOnN2(situation)).rejects.toMatchObject({
      code: 'refused',
      hint: expect.stringContaining(hint),
    });
  });

  it.each<[string, Situation]>([
    ['the host is split already', { before: app('api', 'n2') }],
    ["the other app's node is down", { before, live: ['n2'] }],
    ['the other app is in maintenance', { before, maintenance: ['front'] }],
    ['the app is in maintenance', { before, maintenance: ['api'] }],
  ])('is allowed with a warning if %s', async (_, situation) => {
    expect(await runOnN2(situation)).toEqual([
      aWarning('host-split', { subject: HOST, message: expect.stringContaining('with front on n1') }),
    ]);
  });
});

it('a move that joins the other app, or shares no host, has no warning', async () => {
  const others = [app('front', 'n2'), app('blog', 'n1', { domains: ['blog.example.com'] })];
  expect(await runOnN2({ before: app('api', 'n1'), others })).toEqual([]);
});

it('status reports a split host once for each app, without naming the other app', () => {
  expect(splitHostProblems([app('api', 'n2'), app('front', 'n1')])).toMatchObject([
    { app: 'api', node: 'n2', subject: HOST, message: expect.not.stringContaining('front') },
    { app: 'front', node: 'n1', subject: HOST, message: expect.not.stringContaining('api') },
  ]);
});

it.each([
  ['run on one node', [app('api', 'n1'), app('front', 'n1', balancedOn('n1', 'n2'))]],
  [
    'run on the same nodes',
    [app('api', 'n1', balancedOn('n1', 'n2')), app('front', 'n2', balancedOn('n2', 'n1'))],
  ],
  ['have no host', [app('api', 'n1', { domains: [''] }), app('front', 'n2', { domains: [''] })]],
])('status reports no split host for apps that %s', (_, apps) => {
  expect(splitHostProblems(apps)).toEqual([]);
});

it('a shared host is balanced only if all of its apps run on the same nodes', () => {
  const balance = { nodes: ['n1', 'n2'], hosts: [HOST], tlsHosts: [], checks: 1 };
  const api = { name: 'api', master: 'n1', domains: [HOST], balance };
  const front = { name: 'front', master: 'n1', domains: [HOST] };
  expect(renderDomainMap({ apps: [api, front] }).entries).toEqual([[HOST, 'node-n1']]);
  expect(renderDomainMap({ apps: [api, { ...front, balance }] }).entries).toEqual([[HOST, 'app-api']]);
});
