import { expect, it } from 'vitest';
import { parseClientAddresses } from '../../../../src/app/client-addresses.ts';
import { splitForTenant } from '../../../../src/cli/cluster-file/owned-app.ts';

const isOwnApp = (app: string) => app === 'own';

it('leaves nothing for the operator if the tenant may choose every setting', () => {
  const settings = {
    domains: ['shop.example.com'],
    protect: [{ from: ['192.0.2.0/24'] }, { site: '/admin' }],
    links: ['own:5432'],
    follow: null,
  };
  expect(splitForTenant(settings, isOwnApp)).toEqual({ byTenant: settings, byOperator: {} });
});

it('creates the app with rules that admit fewer clients, and then adds the address lists', () => {
  const settings = {
    protect: [{ from: ['office, 192.0.2.7'] }, { port: 5432, from: ['office'] }],
    block: ['bots until 2040-01-01T00:00Z', '198.51.100.1'],
    links: ['own:5432', 'shared:25'],
  };
  const { byTenant, byOperator } = splitForTenant(settings, isOwnApp);
  expect(byTenant).toEqual({
    protect: [{ from: ['192.0.2.7'] }, { port: 5432, from: ['0.0.0.0'] }],
    block: ['198.51.100.1'],
    links: ['own:5432'],
  });
  expect(parseClientAddresses(['0.0.0.0'])).toEqual(['0.0.0.0']);
  expect(byOperator).toEqual(settings);
});
