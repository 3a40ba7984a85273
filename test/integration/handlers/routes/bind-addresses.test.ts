import { expect, it } from 'vitest';
import { viewOf } from '../../../../src/cluster/view.ts';
import { bindAddressChecks } from '../../../../src/handlers/routes/bind-addresses.ts';
import { runChecks } from '../../../../src/lib/check.ts';
import { dockerGateway } from '../../../support/gateway.ts';

async function check(bindsByApp: Record<string, string[]>) {
  const apps = Object.entries(bindsByApp).map(([name, bind]) => {
    const haproxy = {
      [name]: { frontend: { mode: 'tcp', bind }, backends: [{ ct: name, port: 1, peer_port: 1 }] },
    };
    const record = { repo_url: `https://git.example.com/${name}`, branch: 'main', master: 'n1', haproxy };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: 1 };
  });
  const view = viewOf({ apps, maintenance: [], members: [] });
  const [finding] = await runChecks(
    bindAddressChecks(() => view),
    AbortSignal.timeout(60_000),
  );
  return finding;
}

it('reports each app that binds an address which the node does not have', async () => {
  const binds = {
    db: ['198.51.100.55:5432'],
    mail: ['*:25,[2001:db8::55]:587'],
    shop: ['*:2222'],
    bad: ['x'],
  };
  expect(await check(binds)).toMatchObject({
    check: 'app addresses',
    state: 'error',
    found:
      'db is unreachable at 198.51.100.55: this node has no such address; ' +
      'mail is unreachable at 2001:db8::55: this node has no such address',
    apps: [
      { app: 'db', reason: 'bind-address-missing', subject: '198.51.100.55' },
      { app: 'mail', reason: 'bind-address-missing', subject: '2001:db8::55' },
    ],
  });
});

it('reports nothing for wildcards, host names and addresses of the node', async () => {
  const db = [':1', ':::2', '127.0.0.1:3', 'ipv4@host.docker.internal:4', `${await dockerGateway()}:5`];
  expect(await check({ db })).toMatchObject({ state: 'ok' });
});
