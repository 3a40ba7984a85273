import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { HeldSnapshot__Output as HeldSnapshot } from '../../src/generated/covey/v1/HeldSnapshot.ts';
import type { PastRelease__Output as PastRelease } from '../../src/generated/covey/v1/PastRelease.ts';

/** The actions that need nothing but an app. `again` deploys its newest commit. */
export type SimpleAppAction =
  | 'again'
  | 'redeploy'
  | 'restart'
  | 'stop'
  | 'start'
  | 'snapshot'
  | 'back-up'
  | 'maintenance'
  | 'follow'
  | 'drill'
  | 'migrate'
  | 'destroy';

/** An action that the user has selected and not yet confirmed. */
export type UiAction =
  | { kind: 'drain'; node: string }
  | { kind: 'uncordon'; node: string }
  /** `service` limits a stop, a start or a restart to one service. */
  | { kind: SimpleAppAction; app: App; service?: string }
  /** Adds a replica. `on` is the suggested node. */
  | { kind: 'replica'; app: App; on: string }
  /** With `isLost`, the master is down and the move is a failover. */
  | { kind: 'move'; app: App; to?: string; isLost?: boolean }
  | { kind: 'rollback'; app: App; release: PastRelease }
  | { kind: 'restore'; app: App; snapshots: readonly HeldSnapshot[] }
  /** `at` is the time of the backup, in unix milliseconds. */
  | { kind: 'backup'; app: App; at: number };

/** The API call for an action, and the equivalent CLI command. */
export interface ActionCall {
  method:
    | 'Deploy'
    | 'Destroy'
    | 'Snapshot'
    | 'Backup'
    | 'Restore'
    | 'Rollback'
    | 'Migrate'
    | 'Stop'
    | 'Start'
    | 'Restart'
    | 'Maintenance'
    | 'Follow'
    | 'Drain'
    | 'Cordon'
    | 'Drill';
  request: Record<string, unknown>;
  command: readonly string[];
}

export interface ActionFields {
  master: string;
  slave: string;
  /** The app whose data is copied by a migration. */
  source: string;
  data: 'all' | 'code' | 'data';
  /** Whether a drain also moves the replicas off the node. */
  replicas: boolean;
}

export function initialFields(action: UiAction): ActionFields {
  const fields: ActionFields = {
    master: '',
    slave: '',
    source: '',
    data: 'all',
    replicas: false,
  };
  if (action.kind === 'replica') return { ...fields, master: action.app.master, slave: action.on };
  if (action.kind !== 'move') return fields;
  const { app, isLost } = action;
  const master = action.to ?? (isLost ? app.slave : '');
  if (isLost) return { ...fields, master };
  // A move to the slave swaps the roles, so the old master stores the replica.
  return { ...fields, master, slave: master !== '' && master === app.slave ? app.master : app.slave };
}

/** Returns the call for an action, or undefined if a field is missing or invalid. */
export function buildActionCall(action: UiAction, fields: ActionFields): ActionCall | undefined {
  const { master, slave, source, data, replicas } = fields;
  if (action.kind === 'drain') {
    const { node } = action;
    const command = ['node', 'drain', node, '--same-commit', ...(replicas ? ['--replicas'] : [])];
    return { method: 'Drain', request: { node, replicas }, command };
  }
  if (action.kind === 'uncordon')
    return {
      method: 'Cordon',
      request: { node: action.node, cordon: 'none' },
      command: ['node', 'uncordon', action.node],
    };
  const { app } = action;
  const origin = { repo: app.repo, branch: app.branch };
  switch (action.kind) {
    case 'again':
      return { method: 'Deploy', request: origin, command: ['app', 'deploy', app.repo, app.branch] };
    case 'replica':
      return buildActionCall({ kind: 'move', app }, fields);
    case 'redeploy':
      return {
        method: 'Deploy',
        request: { ...origin, sameCommit: true },
        command: ['app', 'deploy', app.repo, app.branch, '--same-commit'],
      };
    case 'move':
      if (!master || master === slave) return undefined;
      if (master === app.master && (action.isLost || slave === app.slave)) return undefined;
      if (action.isLost)
        return {
          method: 'Deploy',
          request: { ...origin, master, slave, fromReplica: true, sameCommit: true },
          command:
            master === app.slave && !slave
              ? ['failover', 'now', app.name]
              : ['move', app.name, '--to', master, ...(slave ? ['--replica', slave] : []), '--from-replica'],
        };
      return {
        method: 'Deploy',
        request: {
          ...origin,
          master,
          slave,
          sameCommit: true,
          ...(app.slave && !slave && { noSlave: true }),
        },
        command: [
          ...['move', app.name, '--to', master, '--same-commit'],
          ...(slave ? ['--replica', slave] : []),
          ...(app.slave && !slave ? ['--no-replica'] : []),
        ],
      };
    case 'migrate':
      if (!source) return undefined;
      return {
        method: 'Migrate',
        request: { source: { name: source }, target: { name: app.name } },
        command: ['app', 'migrate', source, app.name],
      };
    case 'drill':
      return { method: 'Drill', request: { app: app.name }, command: ['debug', 'drill', app.name] };
    case 'stop':
    case 'start':
    case 'restart': {
      const services = action.service ? [action.service] : [];
      const method = ({ stop: 'Stop', start: 'Start', restart: 'Restart' } as const)[action.kind];
      return { method, request: { app: app.name, services }, command: [action.kind, app.name, ...services] };
    }
    case 'snapshot':
      return { method: 'Snapshot', request: { app: app.name }, command: ['snapshot', 'create', app.name] };
    case 'back-up':
      return { method: 'Backup', request: { app: app.name }, command: ['backup', 'create', app.name] };
    case 'maintenance':
      return {
        method: 'Maintenance',
        request: { app: app.name, on: !app.maintenance },
        command: ['app', 'maintenance', app.maintenance ? 'off' : 'on', app.name],
      };
    case 'follow': {
      const off = Boolean(app.following);
      return {
        method: 'Follow',
        request: { app: app.name, off },
        command: ['app', 'follow', off ? 'off' : 'on', app.name],
      };
    }
    case 'destroy':
      return { method: 'Destroy', request: origin, command: ['app', 'destroy', app.name] };
    case 'rollback': {
      const to = action.release.deployId;
      const only = { all: {}, code: { codeOnly: true }, data: { dataOnly: true } }[data];
      const options = { all: [], code: ['--code-only'], data: ['--data-only'] }[data];
      return {
        method: 'Rollback',
        request: { app: app.name, to, ...only },
        command: ['rollback', app.name, '--to', to, ...options],
      };
    }
    case 'backup': {
      const at = new Date(action.at).toISOString();
      return {
        method: 'Restore',
        request: { app: app.name, fromBackup: true, at },
        command: ['backup', 'restore', app.name, '--at', at],
      };
    }
    case 'restore': {
      const names = action.snapshots.map(({ name }) => name);
      return {
        method: 'Restore',
        request: { app: app.name, snapshots: names },
        command: ['snapshot', 'restore', app.name, ...names.flatMap((name) => ['--snapshot', name])],
      };
    }
  }
}
