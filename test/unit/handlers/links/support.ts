import type { AppLink } from '../../../../src/app/links.ts';
import { type ClusterView, viewOf } from '../../../../src/cluster/view.ts';

export const LINK: AppLink = {
  id: 'a'.repeat(32),
  app: 'pg',
  at: 100,
  service: 'db',
  port: 5432,
  host: 'db.pg.internal',
};

const COMMON = { repo_url: 'r', branch: 'b', deploy_id: 'd1', ip: '127.0.0.1' };
export const PG = { ...COMMON, master: 'n1', ct: { db: 'pg-db-1' }, volumes: ['pg_data'] };
export const READER = {
  ...COMMON,
  master: 'n2',
  ct: { web: 'reader-web-1' },
  domains: ['reader.test'],
  links: [LINK],
};

/** Returns a view with these records and holds, by app name. */
export function viewWith(
  apps: Record<string, object>,
  holds: Record<string, object> = {},
  index = 1,
): ClusterView {
  const entries = (prefix: string, values: Record<string, object>) =>
    Object.entries(values).map(([name, value]) => ({
      key: prefix + name,
      value: JSON.stringify(value),
      modifyIndex: index,
    }));
  return viewOf({
    apps: entries('app/', apps),
    holds: entries('covey/hold/', holds),
    maintenance: [],
    members: ['n1', 'n2', 'n3'].map((name, at) => ({ name, address: `127.0.0.${at + 1}` })),
  });
}
