import type { Database } from './database-cluster.ts';

export const mariadb: Database = {
  example: 'mariadb-cluster',
  image: 'mariadb',
  name: 'mariadb',
  address: (password) => `mysql://shop:${password}@172.17.0.1:3306/shop`,
  durability: {
    'SELECT @@sync_binlog': '1',
    'SELECT @@innodb_flush_log_at_trx_commit': '1',
    "SELECT @@innodb_doublewrite IN ('ON', '1')": '1',
  },
  client: (address, sql) => {
    const { username, password, hostname, port, pathname } = new URL(address);
    const at = ['--host', hostname, '--port', port, '--user', username, `--password=${password}`];
    return ['mariadb', ...at, '--skip-column-names', '--batch', pathname.slice(1), '--execute', sql];
  },
};
