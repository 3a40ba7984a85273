import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../src/lib/durations.ts';
import { decideNodeTls, NO_TLS } from '../../../src/proxy/node-tls/announcements.ts';

const ready = { ca: 'a', expiresAt: 100 * HOUR_MS, encryptsTo: ['n1'] };

it.each([
  ['encrypts to this node', ['n2', 'n3'], true, ready],
  ['only listens so far', ['n2', 'n3'], false, { ...ready, encryptsTo: [] }],
  ['has 90 minutes of validity left', ['n2', 'n3'], false, { ...ready, expiresAt: 1.5 * HOUR_MS }],
  ['has 30 minutes of validity left', ['n2'], false, { ...ready, expiresAt: 0.5 * HOUR_MS }],
  ['has another CA', ['n2'], false, { ...ready, ca: 'b' }],
  ['has withdrawn', ['n2'], false, NO_TLS],
  ['has announced nothing', ['n2'], false, undefined],
])('if n3 %s, n1 encrypts to %j, and may require TLS: %s', (_, encryptsTo, mayRequire, third) => {
  const announcements = new Map(Object.entries({ n1: ready, n2: ready, ...(third && { n3: third }) }));
  const members = ['n1', 'n2', 'n3'];
  expect(decideNodeTls({ node: 'n1', own: ready, members, announcements, now: 0 })).toEqual({
    encryptsTo,
    mayRequire,
  });
});
