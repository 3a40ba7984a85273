import { expect, it } from 'vitest';
import type { ClusterEvent } from '../../../../../src/handlers/events/detect/cluster-event.ts';
import { pageOfEvent, uiOriginOf } from '../../../../../src/handlers/events/webhooks/links.ts';

const AT = 1_772_359_200_000;

it.each([
  [
    'problem.begun',
    { app: 'shop', details: { kind: 'container', reason: 'crash-loop' } },
    `#/app/shop/logs//${AT}`,
  ],
  ['problem.begun', { app: 'shop', details: { kind: 'replica', reason: 'replica-late' } }, '#/app/shop'],
  ['problem.ended', { app: 'shop', details: { kind: 'container', reason: 'crash-loop' } }, '#/app/shop'],
  ['container.died', { app: 'shop', node: 'node1' }, `#/app/shop/logs//${AT}`],
  ['operation.failed', { app: 'shop_fix/a b.1' }, '#/activity/shop_fix%2Fa%20b.1'],
  ['app.gone', { app: 'shop' }, '#/activity/shop'],
  ['node.lost', { node: 'node3' }, '#/nodes/node3'],
  ['node.left', { node: 'node3' }, '#/'],
])('links %s with %j to its page', (kind, fields, page) => {
  expect(pageOfEvent({ kind, at: AT, text: '', details: {}, ...fields } as ClusterEvent)).toBe(page);
});

it.each([
  [{}, 'https://127.0.0.2:7700'],
  [{ address: '::1' }, 'https://[::1]:7700'],
  [{ sites: ['https://a.test', 'https://b.test'] }, 'https://a.test'],
  [{ acceptsBrowsers: false }, undefined],
  [{ address: undefined }, undefined],
])('finds the origin of the web UI with %j', (fields, origin) => {
  expect(uiOriginOf({ sites: [], address: '127.0.0.2', port: 7700, acceptsBrowsers: true, ...fields })).toBe(
    origin,
  );
});
