import { expect, test } from 'vitest';
import { parseRecord } from '../../../../../src/app/record.ts';
import { chooseForwardedContainer } from '../../../../../src/handlers/containers/port-forward/target.ts';

const db = (state: string, name = 'shop-db-1') => ({ name, service: 'db', state, hostNetwork: false });
const web = { ...db('running', 'shop-web-1'), service: 'web' };
const stop = { by: 'alice', at: 1 };

function choose(containers: ReturnType<typeof db>[], fields: object = {}) {
  const stored = { repo_url: 'https://h/shop', branch: 'master', master: 'n1', ...fields };
  const existing = { name: 'shop', record: parseRecord('shop', JSON.stringify(stored)) };
  return chooseForwardedContainer(containers, { existing, service: 'db', node: 'n1' });
}

test('forwards to the first running container of the service', () => {
  expect(choose([web, db('exited'), db('running', 'shop-db-2')]).name).toBe('shop-db-2');
});

test("forwards to an operator's container on the host network", () => {
  expect(choose([{ ...db('running'), hostNetwork: true }]).name).toBe('shop-db-1');
});

test.each([
  ['the app has moved', [db('running')], { master: 'n2' }, 'refused', 'moved to n2'],
  ['the app is stopped', [], { stopped: stop }, 'refused', 'shop is stopped'],
  ['the service is stopped', [web], { stopped: { ...stop, services: ['db'] } }, 'refused', 'Service db'],
  ['the app is importing', [], { stopped: stop, importing: { source: 'a@b:/c' } }, 'refused', 'import'],
  ['the service crashes', [db('restarting')], {}, 'refused', 'shop-db-1 is restarting'],
  ['the service is unknown', [web], {}, 'not-found', 'service db'],
  [
    "a tenant's app uses the host network",
    [db('running'), { ...web, hostNetwork: true }],
    { owner: 'anna' },
    'denied',
    'host network',
  ],
])('rejects a connection if %s', (_, containers, fields, code, text) => {
  expect(() => choose(containers, fields)).toThrow(
    expect.objectContaining({ code, message: expect.stringContaining(text) }),
  );
});
