import { expect, it } from 'vitest';
import { runsDatabaseServer } from '../../../src/docker/database-command.ts';

const SCRIPT = ['docker-entrypoint.sh'];

it.each<[string[] | null, string[] | null, boolean]>([
  [SCRIPT, ['mariadbd'], true],
  [SCRIPT, ['--default-authentication-plugin=mysql_native_password'], true],
  [SCRIPT, ['postgres', '-c', 'listen_addresses=*'], true],
  [['sh', '/usr/local/bin/entrypoint.sh'], ['mariadbd'], true],
  [['/bin/bash', '/entrypoint.sh'], ['mysqldump'], false],
  [['/usr/bin/redis-server'], null, true],
  [['/opt/bitnami/scripts/mysql/entrypoint.sh'], ['/opt/bitnami/scripts/mysql/run.sh'], true],
  [SCRIPT, ['sh', '-c', 'pg_dump; sleep 1d'], false],
  [['sh'], ['-c', 'mysqldump'], false],
  [['/backup/entrypoint.sh'], null, false],
  [SCRIPT, ['mariadbd', '--skip-networking'], false],
  [SCRIPT, ['postgres', '-c', 'listen_addresses='], false],
  [SCRIPT, ['redis-server', '--bind', '127.0.0.1', '--save', '60'], false],
  [null, null, false],
])('the entrypoint %j with the command %j starts a reachable database: %s', (Entrypoint, Cmd, expected) => {
  expect(runsDatabaseServer({ Entrypoint, Cmd }, ['/backup'])).toBe(expected);
});
