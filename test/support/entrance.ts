import type { AccessCondition, Entrance } from '../../src/app/entrances/entrance.ts';

/** Returns a public site, with these fields changed. */
export const entrance = (fields: Partial<Entrance> = {}): Entrance => ({
  kind: 'site',
  name: 'shop.example.com',
  service: 'web',
  port: 8080,
  clients: 'anyone',
  conditions: [],
  ...fields,
});

/** Returns the condition of a password on all sites, with these fields changed. */
export const condition = (fields: Partial<AccessCondition> = {}): AccessCondition => ({
  rule: '*',
  method: 'password',
  from: [],
  requiresBoth: false,
  ...fields,
});
