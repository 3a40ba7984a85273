import { expect, it } from 'vitest';
import { entranceMessageOf } from '../../../../src/app/entrances/messages.ts';
import { type PrintableSummary, summaryLines } from '../../../../src/cli/up/summary-text.ts';
import { condition, entrance } from '../../../support/entrance.ts';

const database = { path: './data', mounts: ['db:/var/lib/db'], protection: 'replicated', unprotected: false };
const summary: PrintableSummary = {
  services: [
    { name: 'db', image: 'postgres:17', built: false },
    { name: 'web', image: '', built: true },
  ],
  sites: [{ url: 'https://shop.example.com', service: 'web', port: 80 }],
  ports: [{ service: 'web', published: '2222', target: '22', protocol: 'tcp', reach: 'every-node' }],
  paths: [
    { ...database, volume: 'shop_data', seed: 'data' },
    { path: '/srv/media', mounts: ['web:/media', 'db:/media'], protection: 'host', unprotected: true },
  ],
  needs: ['the path /srv/media'],
  differences: [{ id: 'log-rotation', message: 'Logs are rotated.', fix: 'To retain more, set `logging`.' }],
};

it('the summary aligns its columns and marks unprotected data', () => {
  expect(summaryLines(summary).join('\n')).toBe(`services:
  db   postgres:17
  web  built from the source
sites:
  https://shop.example.com  web:80
ports:
  2222/tcp  web:22  open on every node
data:
  ./data      db:/var/lib/db  replicated, filled once from the source
  /srv/media  web:/media      NOT PROTECTED, stays on the node
              db:/media
the nodes must provide:
  the path /srv/media
differences from docker compose:
  Logs are rotated. To retain more, set \`logging\`.`);
});

it.each([
  ['the volume exists', { isNewVolume: () => false }, /db {2}replicated$/m],
  ['the app has no replica', { hasReplica: false }, /db {2}on the master only \(no replica\)/],
])('the summary does not promise a seed or a replica if %s', (_, options, line) => {
  expect(summaryLines(summary, options).join('\n')).toMatch(line);
});

it('the summary shows that a volume starts empty if its directory has no files', () => {
  const paths = [{ ...database, seed: 'data', seedIsEmpty: true }];
  expect(summaryLines({ ...summary, paths })).toContain('  ./data  db:/var/lib/db  replicated, starts empty');
});

it('the summary of a plan lists the entrances instead of the sites and ports', () => {
  const entrances = [
    entrance({ conditions: [condition({ method: 'sign-in' })] }),
    entrance({ kind: 'port', name: '2222', port: 22, clients: 'nobody' }),
  ].map(entranceMessageOf);
  expect(
    summaryLines({ ...summary, services: [], paths: [], needs: [], differences: [] }, { entrances }),
  ).toEqual([
    'entrances:',
    '  shop.example.com  site  web:8080  sign-in',
    '  2222              port  web:22    closed',
  ]);
});
