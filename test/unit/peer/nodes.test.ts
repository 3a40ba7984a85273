import { expect, it } from 'vitest';
import type { ClusterView } from '../../../src/cluster/view.ts';
import { createReleaseFetcher } from '../../../src/handlers/releases/release-transfers.ts';
import { assertSameAddress } from '../../../src/peer/address.ts';
import { assertAppInView } from '../../../src/peer/proxies/proxies.ts';
import { createPeerChannels } from '../../../src/rpc/channels.ts';
import { createPeerClients } from '../../../src/rpc/peer-client.ts';

const { signal } = new AbortController();
const deps = { channels: createPeerChannels({ tls: undefined }), port: 1, address: async () => undefined };
const unknown = {
  code: 'not-found',
  message: 'No node is named node7.',
  hint: 'Run `covey node list` to list the nodes.',
};

it('a call or a release fetch to an unknown node fails with `not-found`', async () => {
  await expect(createPeerClients(deps)('node7').Hello({}, { signal })).rejects.toMatchObject(unknown);
  const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
  const release = { app: 'shop', folder: 'shop-1', gitOnly: false };
  const fetching = createReleaseFetcher({ ...deps, open: undefined })('node7', release, '/nowhere', options);
  await expect(fetching).rejects.toMatchObject(unknown);
});

it('the configured address must match the one that Consul advertises', () => {
  expect(() => assertSameAddress('10.0.0.1', '10.0.0.2')).toThrow(
    'Consul advertises 10.0.0.1, but the address in the settings is 10.0.0.2.',
  );
  assertSameAddress('10.0.0.1', '10.0.0.1');
});

it.each([
  ['app2', 'There is no app app2.'],
  ['swarm/mail2', 'There is no key swarm/mail2 in Consul.'],
])('showing the configuration of %s fails because it does not exist', (name, message) => {
  const view = { apps: [{ name: 'app1' }], swarm: [{ key: 'mail' }] } as unknown as ClusterView;
  expect(() => assertAppInView(name, view)).toThrow(message);
  assertAppInView('app1', view);
  assertAppInView('swarm/mail', view);
});
