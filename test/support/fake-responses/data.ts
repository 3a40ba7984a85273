import { once } from 'node:events';
import type { fakeCluster } from '../fake-cluster.ts';

/** The time of the newest fake backup. */
export const BACKUP_TIME = '2026-03-01T10:00:00.000Z';

/** Returns a `LogsEvent` that was written this many milliseconds after a fixed time. */
export const logEvent = (ms: number, line: string, service = 'web') => ({
  container: `${service}-1`,
  service,
  stream: 'STDOUT' as const,
  time: new Date(Date.parse(BACKUP_TIME) + ms).toISOString(),
  line,
  partial: false,
});

/** Adds the responses for logs, files and backups. The app `gone` exists only as a backup. */
export function addDataResponses({ responses, apps }: ReturnType<typeof fakeCluster>): void {
  const at = Date.parse(BACKUP_TIME);
  const backup = (app: string, days = 0) => ({
    app,
    id: `${app}-${days}`,
    at: at - days * 86_400_000,
    node: 'node1',
    bytes: 5_000_000,
    volumes: ['shop_data'],
    formerName: '',
  });
  const store = {
    url: 's3:https://s3.example.com/covey',
    every: '1d',
    prove: '7d',
    keep: '1d:1w:4w:1y',
    limit: 0,
    between: '',
    changed: at,
    by: 'alice',
    warnings: [],
  };
  responses.BackupStore = () => store;
  responses.SetBackupStore = () => store;
  responses.BackupCluster = () => ({ id: 'c1', at, warnings: [] });
  responses.Backups = ({ app }) => ({
    backups: app
      ? [backup(app, 1), backup(app)]
      : [...apps.slice(0, -1).map(({ name }) => backup(name)), backup('gone')],
    proofs: [],
  });
  responses.Logs = async function* ({ follow }, signal) {
    yield logEvent(0, 'ready', 'db');
    yield logEvent(1, 'GET /cart \x1b[32m200\x1b[0m');
    if (follow && signal) await once(signal, 'abort');
  };
  responses.PreviousLogs = async function* ({ outcome }) {
    yield {
      part: { release: 'r1', commit: 'c0ffee1', failed: outcome === 'FAILED', node: 'node1', savedAt: at },
    };
    yield { line: logEvent(0, 'out of memory') };
  };
  responses.Files = async function* ({ path = '', locate }) {
    if (locate) return yield { containerPath: { service: 'web', path: `/data${path && `/${path}`}` } };
    if (path.endsWith('menu.pdf')) return yield { data: Buffer.from([0, 27, 91, 255]) };
    yield { entry: { name: 'menu.pdf', kind: 'FILE', size: 4, modifiedAt: at } };
    if (path === '') yield { entry: { name: 'uploads #1', kind: 'FOLDER', size: 0, modifiedAt: at } };
  };
}
