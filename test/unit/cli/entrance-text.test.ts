import { expect, test } from 'vitest';
import type { Entrance } from '../../../src/app/entrances/entrance.ts';
import { entranceMessageOf, planEntrancesMessageOf } from '../../../src/app/entrances/messages.ts';
import { entranceChangeLines } from '../../../src/cli/entrance-text.ts';
import { domainListText } from '../../../src/cli/up/domain-list.ts';
import { condition, entrance } from '../../support/entrance.ts';

const withPassword = (passwordHash: string, rule = '*') =>
  entrance({ conditions: [condition({ passwordHash, rule })] });
const database = entrance({ kind: 'port', name: '5432', service: 'db', port: 5432, clients: 'nobody' });
const onNetwork = (service: string) =>
  entrance({ kind: 'network', name: 'front', service, port: 0, clients: 'apps' });

const planText = (before: Entrance[], after: Entrance[]) =>
  entranceChangeLines({ entrances: planEntrancesMessageOf({ before, after }) }).join('\n');

test('a plan lists the entrances that are added, changed and removed', () => {
  const before = [
    withPassword('old'),
    entrance({ name: 'api.example.com' }),
    database,
    onNetwork('db'),
    onNetwork('web'),
  ];
  const after = [
    withPassword('new'),
    entrance({ name: 'api.example.com', service: 'api', port: 3000 }),
    entrance({ name: 'www.example.com', service: '', port: 0 }),
    { ...database, clients: 'anyone' as const },
    onNetwork('web'),
  ];
  expect(planText(before, after)).toBe(`  Entrances:
    changed  shop.example.com  site     web:8080              password (new password)
    changed  api.example.com   site     web:8080 -> api:3000  anyone
    added    www.example.com   site     -                     anyone
    changed  5432              port     db:5432               closed -> anyone
    removed  front             network  db (all ports)        containers on front`);
});

test('a plan lists no entrance whose clients stay the same', () => {
  expect(planText([withPassword('a'), database], [database, withPassword('a', 'shop.example.com')])).toBe('');
});

test('the messages contain no hash of a password', () => {
  const message = planEntrancesMessageOf({
    before: [withPassword('scrypt$1')],
    after: [withPassword('scrypt$2')],
  });
  expect(JSON.stringify(message)).not.toMatch(/scrypt|hash/i);
});

test('covey domain list prints each entrance, and who is admitted', () => {
  const entrances = [withPassword('a'), database, onNetwork('web')].map(entranceMessageOf);
  expect(
    domainListText({ app: 'shop', routes: { sites: [], ports: [], dns: [], isPartial: false, entrances } }),
  ).toBe(
    `ENTRANCE          KIND     UPSTREAM         ACCESS
shop.example.com  site     web:8080         password
5432              port     db:5432          closed
front             network  web (all ports)  containers on front`,
  );
});

test('covey domain list fails instead of printing an empty list for a peer of 0.5.0', () => {
  const sites = [{ url: 'https://shop.example.com', service: 'web', port: 80 }];
  expect(() =>
    domainListText({ app: 'shop', routes: { sites, ports: [], dns: [], isPartial: false, entrances: [] } }),
  ).toThrow(expect.objectContaining({ code: 'refused' }));
});
