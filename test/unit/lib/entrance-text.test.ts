import { expect, test } from 'vitest';
import { admittedText, type PrintableEntrance } from '../../../src/lib/entrance-text.ts';
import { condition, entrance } from '../../support/entrance.ts';

const office = condition({ method: 'addresses', from: ['office'] });
const signIn = condition({ method: 'sign-in' });

test.each<[string, Partial<PrintableEntrance>]>([
  ['anyone', {}],
  ['closed', { clients: 'nobody', conditions: [office] }],
  ['closed (a domain replaces it)', { kind: 'port', clients: 'nobody', reach: 'site' }],
  ['anyone (on the master only)', { kind: 'port', reach: 'master' }],
  ['only office (on every node)', { kind: 'port', reach: 'every-node', conditions: [office] }],
  ['programs on the master', { kind: 'port', clients: 'node' }],
  ['app shop', { kind: 'link', name: 'shop', clients: 'apps' }],
  ['another app', { kind: 'link', name: '', clients: 'apps' }],
  ['containers on cluster_default', { kind: 'network', name: 'cluster_default', clients: 'apps' }],
  ['only office', { conditions: [office] }],
  ['only office, vpn or 192.0.2.7', { conditions: [{ ...office, from: ['office', 'vpn', '192.0.2.7'] }] }],
  ['office or sign-in', { conditions: [{ ...signIn, from: ['office'] }] }],
  ['office and password', { conditions: [condition({ from: ['office'], requiresBoth: true })] }],
  ['office and password', { conditions: [condition(), office] }],
  [
    '(office or vpn) and password',
    { conditions: [condition({ from: ['office', 'vpn'], requiresBoth: true })] },
  ],
  ['office and (vpn or sign-in)', { conditions: [office, { ...signIn, from: ['vpn'] }] }],
  ['sign-in', { conditions: [signIn, { ...signIn, rule: '*/admin' }] }],
  ['password of */admin and password of *', { conditions: [condition({ rule: '*/admin' }), condition()] }],
  ["sign-in and the project's own rules", { conditions: [signIn, condition({ method: 'project' })] }],
])('an entrance admits %s (%#)', (text, fields) => {
  expect(admittedText({ ...entrance(), ...fields })).toBe(text);
});
