import { expect, test } from 'vitest';
import { parseProjectModel } from '../../../../src/app/compose/model.ts';
import { changeSettings, withDefaultDomain } from '../../../../src/app/settings/change.ts';
import { withRoutes } from '../../../../src/app/settings/routes/routes.ts';

const DEFAULT_URL = 'https://shop.apps.example.com';
const web = { image: 'shop', ports: [{ target: 3000, published: '3000' }] };
const other = { image: 'other', ports: [{ target: 8080, published: '8080' }] };
const caddyfile = 'own.example.com {\n reverse_proxy $$CONTAINER:3000\n}';

test.each<[string, object, string[], string[], boolean]>([
  ['is served on the only web port', { services: { web } }, [], [DEFAULT_URL], false],
  [
    'stays when another domain is added',
    { services: { web } },
    ['shop.example.com'],
    [DEFAULT_URL, 'https://shop.example.com'],
    false,
  ],
  ['is omitted without a web port', { services: { db: { image: 'postgres' } } }, [], [], false],
  ['is omitted with a warning if the port is ambiguous', { services: { web, other } }, [], [], true],
  [
    'is omitted if x-covey has a domain',
    { services: { web }, 'x-covey': { domains: ['own.example.com'] } },
    [],
    ['https://own.example.com'],
    false,
  ],
  [
    'is omitted if the app has a CADDYFILE',
    { services: { web: { ...web, environment: { CADDYFILE: caddyfile } } } },
    [],
    [],
    false,
  ],
  [
    'is omitted without a warning for a tunnel connector on every node',
    {
      services: {
        connector: {
          image: 'cloudflare/cloudflared',
          network_mode: 'host',
          labels: { 'covey.nodes': 'all' },
        },
      },
    },
    [],
    [],
    false,
  ],
])('the default domain %s', (_, model, addDomains, urls, warns) => {
  const initial = withDefaultDomain(changeSettings(undefined, {}), 'shop.apps.example.com');
  const settings = changeSettings(initial, { addDomains });
  const context = {
    app: 'shop',
    project: 'shop',
    root: '/shop',
    driver: 'ours',
    mounts: new Map(),
    settings,
  };
  const { summary } = withRoutes(parseProjectModel(model), context);
  expect(summary).toMatchObject({ problems: [], questions: [] });
  expect(summary.sites?.map(({ url }) => url)).toEqual(urls);
  expect(summary.warnings?.some(({ reason }) => reason === 'setting-unused')).toBe(warns);
});
