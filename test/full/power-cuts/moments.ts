// The moments at which a power cut strikes.
import { expect } from 'vitest';
import { arm } from '../../e2e/fault-injection.ts';
import { must, NODES } from '../../e2e/support.ts';
import { APP, COORDINATOR, type Placement, type PowerCutApp, SNAPSHOTS_DIR } from './app.ts';

/** The state of the app when a moment has come. */
export interface Reached {
  /** The interrupted command. It may fail. */
  running?: Promise<unknown>;
  /** The nodes' roles, if the moment has changed them. */
  placement?: Placement;
  /** The rows of the snapshot that is being restored, and the later ones that the restore removes. */
  restore?: { kept: string[]; removed: string[] };
  /** Whether the replica got a new image, which must work after the power cut. */
  hasNewImage?: boolean;
  /** A further check for when the nodes have returned. */
  check?(): Promise<void>;
}

type Moment = (app: PowerCutApp, placement: Placement) => Promise<Reached>;
/** Each step has the form `KIND@ROLE`. */
type Step = `${string}@${keyof Placement}`;

const MOVE_STEPS: Step[] = [
  'create@replica',
  'stop@master',
  'send@master',
  'adopt@replica',
  'start@replica',
  'health@replica',
  'clear@master',
];
const RESTORE_STEPS: Step[] = ['snapshot@master', 'restore@master', 'start@master', 'promote@master'];

/** Starts a command, and resolves when the coordinator has paused it at the end of the step. */
async function pauseAfter(app: PowerCutApp, args: string[], step: Step, placement: Placement) {
  const [kind, role] = step.split('@') as [string, keyof Placement];
  const point = await arm(COORDINATOR, `end:${kind}@${placement[role]}`, 'wait');
  const running = app.laptop.attempt(APP, args);
  await point.reached(running.then(({ exitCode = -1, stdout, stderr }) => ({ exitCode, stdout, stderr })));
  return { running };
}

/** Waits on a node until a shell condition holds, and then runs `action` without delay. */
function when(node: string, condition: string, action: string): Promise<string> {
  const script = `until ${condition}; do sleep 0.01; done; ${action}`;
  return must(node, 'timeout', '90', 'sh', '-c', script);
}

/** Replicates a snapshot, lets the client write further rows, and returns how to restore it. */
async function prepareRestore(app: PowerCutApp, placement: Placement) {
  const snapshot = await app.waitForReplication(placement);
  const kept = await app.rowsIn(placement.master, snapshot);
  await app.waitForWrite();
  const removed = (await app.rows()).slice(kept.length);
  return {
    args: ['snapshot', 'restore', APP, '--snapshot', snapshot, '--yes', '--wait'],
    restore: { kept, removed },
  };
}

const moveTo = (node: string): string[] => ['move', APP, '--to', node, '--wait'];

export const MOMENTS: Record<string, Moment> = {
  'right after a replication': async (app, placement) => {
    await app.changeBlob(placement.master);
    await app.waitForReplication(placement);
    return {};
  },
  'while the replica receives a snapshot': async (app, { master, replica }) => {
    const receiver = "--full '^btrfs .*receive'";
    const hasWritten = `[ -n "$(find ${SNAPSHOTS_DIR}/.incoming-* -name blob -size +1M -size -39M 2> /dev/null)" ]`;
    const suspended = when(replica, hasWritten, `pkill -STOP ${receiver}`);
    await app.changeBlob(master);
    await suspended;
    return {};
  },
  'while the replica receives an image': async (app, { replica }) => {
    await app.changeSource();
    const hasLayer = '[ -n "$(docker images --quiet covey-incoming/layers)" ]';
    const suspended = when(replica, hasLayer, "pkill -STOP --full '^node .*dist/peer.js'");
    const running = app.laptop.attempt(APP, ['up', '--yes', '--wait']);
    await suspended;
    return { running, hasNewImage: true };
  },
  // Only the coordinator's copy shows a missing sync, because the app's nodes sync their whole disks.
  'right after a first upload': async (app, placement) => {
    const repository = `/deploy/.pushed/${APP}`;
    await Promise.all(NODES.map((node) => must(node, 'sh', '-c', 'rm -rf "$1" && sync', 'sh', repository)));
    await app.changeSource();
    const up = ['up', '--yes', '--wait'];
    const { running } = await pauseAfter(app, up, 'check@master', placement);
    const files = ['HEAD', 'config', 'refs/heads/pushed'].map((name) => `${repository}/${name}`);
    const checksums = await must(COORDINATOR, 'md5sum', ...files);
    async function check(): Promise<void> {
      expect(await must(COORDINATOR, 'md5sum', ...files)).toBe(checksums);
      await app.laptop.covey(APP, ...up);
    }
    return { running, check };
  },
  'right after a deploy': async (app) => {
    await app.changeSource();
    await app.laptop.covey(APP, 'up', '--yes', '--wait');
    return { hasNewImage: true };
  },
  'right after a move': async (app, { master, replica }) => {
    await app.laptop.covey(APP, ...moveTo(replica));
    return { placement: { master: replica, replica: master } };
  },
  'right after a restore': async (app, placement) => {
    const { args, restore } = await prepareRestore(app, placement);
    await app.laptop.covey(APP, ...args);
    return { restore };
  },
};
for (const step of MOVE_STEPS)
  MOMENTS[`in a move, after ${step}`] = (app, placement) =>
    pauseAfter(app, moveTo(placement.replica), step, placement);
for (const step of RESTORE_STEPS)
  MOMENTS[`in a restore, after ${step}`] = async (app, placement) => {
    const { args, restore } = await prepareRestore(app, placement);
    return { ...(await pauseAfter(app, args, step, placement)), restore };
  };
