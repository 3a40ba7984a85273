import { expect, it } from 'vitest';
import { rerouteLeavingApps, withHoldsOpen } from '../../../src/proxy/cutover/fallback.ts';
import type { HaproxyApp } from '../../../src/render/haproxy/config.ts';

const app = (more: Partial<HaproxyApp> = {}): HaproxyApp => ({
  name: 'a',
  master: 'n1',
  ip: '192.0.2.1',
  domains: ['a.example.com'],
  maintenance: false,
  ...more,
});
const desired = (more: Partial<HaproxyApp>) => new Map([['a', { value: app({ leadsTo: 'n2', ...more }) }]]);
const losesSite = (name: string) => name === 'a';

it('reroutes an app whose site leaves this node, and keeps its live hold state', () => {
  const live = new Map([['a', app({ leadsTo: 'n1', waits: 'open' })]]);
  const sending = new Map([['a', app({ leadsTo: 'n1', sendsTo: 'n2', waits: 'open' })]]);
  expect(rerouteLeavingApps(desired({}), sending, losesSite)).toEqual(
    rerouteLeavingApps(desired({}), live, losesSite),
  );
  const last = rerouteLeavingApps(desired({ waits: 'closed' }), live, losesSite)?.get('a');
  expect(last).toEqual({ value: app({ leadsTo: 'n2', waits: 'open' }) });
});

it('reroutes nothing if the app is already rerouted, keeps its site, is new or has an error', () => {
  const live = new Map([['a', app()]]);
  expect(
    rerouteLeavingApps(desired({}), new Map([['a', app({ leadsTo: 'n2' })]]), losesSite),
  ).toBeUndefined();
  expect(rerouteLeavingApps(desired({}), live, () => false)).toBeUndefined();
  expect(rerouteLeavingApps(desired({}), new Map(), losesSite)).toBeUndefined();
  expect(rerouteLeavingApps(new Map([['a', { error: 'no' }]]), live, losesSite)).toBeUndefined();
});

it('predicts the next configuration by opening all closed holds', () => {
  const closed = app({ waits: 'closed', ports: 'closed', isAside: true });
  const other = app({ name: 'b', waits: 'open' });
  const live = new Map([
    ['a', closed],
    ['b', other],
  ]);
  expect(withHoldsOpen(live)).toEqual(
    new Map([
      ['a', { ...closed, waits: 'open', ports: 'open' }],
      ['b', other],
    ]),
  );
  expect(withHoldsOpen(new Map([['b', other]]))).toBeUndefined();
});
