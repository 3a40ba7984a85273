import type { Database } from './database-cluster.ts';

export const postgres: Database = {
  example: 'postgres-cluster',
  image: 'postgres',
  name: 'postgres',
  address: (printed) => printed.replace('@db:', '@172.17.0.1:'),
  durability: { 'SHOW fsync': 'on', 'SHOW full_page_writes': 'on', 'SHOW synchronous_commit': 'on' },
  client: (address, sql) => ['psql', '-qtA', address, '-c', sql],
};
