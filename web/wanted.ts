import type { App__Output as App } from '../src/generated/covey/v1/App.ts';
import type { HeldSnapshot__Output as HeldSnapshot } from '../src/generated/covey/v1/HeldSnapshot.ts';
import type { PastRelease__Output as PastRelease } from '../src/generated/covey/v1/PastRelease.ts';

/** What somebody is about to do. */
export type Act =
  | { kind: 'deploy' }
  | { kind: 'drain'; node: string }
  | { kind: 'again' | 'restart' | 'snapshot' | 'back-up' | 'maintenance' | 'destroy'; app: App }
  | { kind: 'drill' | 'migrate' | 'follow'; app: App }
  /** `isLost`: its node is away, so the other one takes over. */
  | { kind: 'move'; app: App; to?: string; isLost?: boolean }
  | { kind: 'rollback'; app: App; release: PastRelease }
  | { kind: 'restore'; app: App; snapshots: readonly HeldSnapshot[] }
  /** `at`: of the backup, in unix milliseconds. */
  | { kind: 'backup'; app: App; at: number };

/** What the peer is asked for, and the command that does the same. */
export interface Wanted {
  method:
    | 'Deploy'
    | 'Destroy'
    | 'Snapshot'
    | 'Backup'
    | 'Restore'
    | 'Rollback'
    | 'Migrate'
    | 'Maintenance'
    | 'Follow'
    | 'Drain'
    | 'Drill';
  request: Record<string, unknown>;
  command: readonly string[];
}

export interface Fields {
  repo: string;
  branch: string;
  master: string;
  slave: string;
  /** The app whose data another one gets. */
  source: string;
  data: 'all' | 'code' | 'data';
  /** Of a node that is drained: it is to keep none either. */
  replicas: boolean;
}

export function firstFields(act: Act): Fields {
  const fields: Fields = {
    repo: '',
    branch: 'main',
    master: '',
    slave: '',
    source: '',
    data: 'all',
    replicas: false,
  };
  if (act.kind !== 'move') return fields;
  const { app, isLost } = act;
  const master = act.to ?? (isLost ? app.slave : '');
  if (isLost) return { ...fields, master };
  // Who moves to the slave leaves the replica where the app was.
  return { ...fields, master, slave: master === app.slave ? app.master : app.slave };
}

/** Undefined: something is still to be said. */
export function wantedBy(act: Act, fields: Fields): Wanted | undefined {
  const { repo, branch, master, slave, source, data, replicas } = fields;
  const nodes = ['--master', master, ...(slave ? ['--slave', slave] : [])];
  if (act.kind === 'deploy') {
    if (!repo || !branch || !master || master === slave) return undefined;
    return {
      method: 'Deploy',
      request: { repo, branch, master, slave },
      command: ['deploy', repo, branch, ...nodes],
    };
  }
  if (act.kind === 'drain') {
    const { node } = act;
    const command = ['drain', node, '--same-commit', ...(replicas ? ['--replicas'] : [])];
    return { method: 'Drain', request: { node, replicas }, command };
  }
  const { app } = act;
  const of = { repo: app.repo, branch: app.branch };
  switch (act.kind) {
    case 'again':
      return { method: 'Deploy', request: of, command: ['deploy', app.repo, app.branch] };
    case 'restart':
      return {
        method: 'Deploy',
        request: { ...of, sameCommit: true },
        command: ['deploy', app.repo, app.branch, '--same-commit'],
      };
    case 'move':
      if (!master || master === app.master || master === slave) return undefined;
      if (act.isLost)
        return {
          method: 'Deploy',
          request: { ...of, master, slave, fromReplica: true },
          command: ['deploy', app.repo, app.branch, ...nodes, '--from-replica'],
        };
      return {
        method: 'Deploy',
        request: { ...of, master, slave, sameCommit: true },
        command: [
          ...['move', app.name, '--to', master, '--same-commit'],
          ...(slave ? ['--slave', slave] : ['--no-slave']),
        ],
      };
    case 'migrate':
      if (!source) return undefined;
      return {
        method: 'Migrate',
        request: { source: { name: source }, target: { name: app.name } },
        command: ['migrate', source, app.name],
      };
    case 'drill':
      return { method: 'Drill', request: { app: app.name }, command: ['drill', app.name] };
    case 'snapshot':
      return { method: 'Snapshot', request: { app: app.name }, command: ['snapshot', app.name] };
    case 'back-up':
      return { method: 'Backup', request: { app: app.name }, command: ['backup', app.name] };
    case 'maintenance':
      return {
        method: 'Maintenance',
        request: { app: app.name, on: !app.maintenance },
        command: ['maintenance', app.maintenance ? 'off' : 'on', app.name],
      };
    case 'follow': {
      const off = Boolean(app.following);
      return {
        method: 'Follow',
        request: { app: app.name, off },
        command: ['follow', app.name, ...(off ? ['--off'] : [])],
      };
    }
    case 'destroy':
      return { method: 'Destroy', request: of, command: ['destroy', app.repo, app.branch] };
    case 'rollback': {
      const to = act.release.deployId;
      const only = { all: {}, code: { codeOnly: true }, data: { dataOnly: true } }[data];
      const options = { all: [], code: ['--code-only'], data: ['--data-only'] }[data];
      return {
        method: 'Rollback',
        request: { app: app.name, to, ...only },
        command: ['rollback', app.name, '--to', to, ...options],
      };
    }
    case 'backup': {
      const at = new Date(act.at).toISOString();
      return {
        method: 'Restore',
        request: { app: app.name, fromBackup: true, at },
        command: ['restore', app.name, '--from-backup', '--at', at],
      };
    }
    case 'restore': {
      const names = act.snapshots.map(({ name }) => name);
      return {
        method: 'Restore',
        request: { app: app.name, snapshots: names },
        command: ['restore', app.name, ...names.flatMap((name) => ['--snapshot', name])],
      };
    }
  }
}
