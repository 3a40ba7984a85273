import type { AppRecord } from '../../app/record.ts';
import type { Registration } from '../../consul/registration.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import type { LogBounds } from '../../docker/compose/sealed.ts';
import type { Tenancy } from '../../docker/compose/tenancy.ts';
import type { Engine } from '../../docker/engine.ts';
import type { Git } from '../../git/git.ts';
import type { BalanceControl } from '../../proxy/balance.ts';
import type { Requests } from '../../proxy/caddy/requests.ts';
import type { StandIn } from '../../proxy/stand-ins.ts';
import type { Store } from '../../volumes/store.ts';
import type { Mandate } from '../../volumes/transfer/send.ts';
import type { MountGuard } from '../guards/mounts.ts';
import type { Results } from '../results.ts';
import type { Host } from './host-ready.ts';

/** What a running step says of itself. */
export type Report = (percent: number, detail: string) => void;

/**
 * Takes images from another node, by the names that they have there; only layers that this node
 * lacks cross. Resolves with the bytes that came. Errors: `not-found` the other node lacks one,
 * `refused` no room on Docker's disk, `unavailable`, `failed`.
 */
export type TakeImages = (
  node: string,
  names: readonly string[],
  options: Pick<ActionOptions, 'signal' | 'report'>,
) => Promise<{ bytes: number }>;

/** What a node knows of tenants, and does for their apps. */
export interface Tenants {
  /** Whose app the records say it is; undefined: the operators', or nobody's yet. */
  ownerOf(project: string): string | undefined;
  /** How the cluster has a tenant's containers run. Errors: `invalid`, `unavailable`. */
  tenancy(tenant: string, signal: AbortSignal): Promise<Tenancy>;
  /**
   * The cgroup in which his builds run, with his limits. Undefined where the peer does not see the
   * node's cgroups. Errors: `failed` where the kernel takes no limits.
   */
  cgroup(tenant: string, signal: AbortSignal): Promise<string | undefined>;
  /** Makes his network, and puts Caddy on it. Errors: `failed` where Docker has no room for it. */
  join(tenant: string, signal: AbortSignal | undefined): Promise<void>;
  /** Errors: `refused` where what he has on this node is more than his limits. */
  assertRoom(tenant: string, signal: AbortSignal): Promise<void>;
}

/** What the steps of a node work with. */
export interface ActionDeps {
  /** This one. */
  node: string;
  /** The IP of a node; undefined: Consul knows none of that name. */
  address(node: string): Promise<string | undefined>;
  git: Git;
  compose: Compose;
  engine: Engine;
  store: Store;
  registration: Registration;
  /** Sends a volume, or a snapshot of it; when this resolves it has landed there. */
  handOff(
    volume: string,
    to: string,
    options: ActionOptions & { snapshot?: string | undefined; passing?: boolean | undefined },
  ): Promise<{ snapshot: string; bytes: number }>;
  /** Whether another node has the snapshot too, as far as this one knows. */
  isShared(snapshot: string, node: string): boolean;
  /** Whether a transfer needs the snapshot, now or the next time. */
  isPinned(snapshot: string): boolean;
  /**
   * Takes what git keeps (`.git`) of another node's release into the new folder `into`; from a peer
   * of version 0.1.0 all of its folder. Errors: it was cut, or is not there.
   */
  takeRelease(
    node: string,
    release: { app: string; folder: string },
    into: string,
    options: ActionOptions,
  ): Promise<void>;
  /** Undefined: without certificates no images go from node to node. */
  takeImages: TakeImages | undefined;
  /** Takes a lost image of a release from whichever node has it. False: none gives it. */
  regainImage(name: string, signal: AbortSignal): Promise<boolean>;
  /**
   * Takes another node's certificates of these hosts, and says what became of each; none is no
   * error. Errors: `failed`, `refused` where it gives none, `unavailable`.
   */
  takeCertificates(
    node: string,
    hosts: readonly string[],
    signal: AbortSignal,
  ): Promise<{ host: string; issuer: string; outcome: string }[]>;
  /** May let volumes be mounted here before the record names this node their master. */
  mounts: Pick<MountGuard, 'allow' | 'revoke'>;
  /** Lets the node's proxies judge an app's part of the configuration. Errors: `invalid`. */
  checkRoutes(name: string, record: AppRecord, signal: AbortSignal): Promise<void>;
  /** Sites have certificates of the cluster's own CA, which Consul's agent does not know. */
  internalCertificates: boolean;
  host: Host;
  /** Root of all deployments. */
  deployRoot: string;
  /** Name of our volume driver. */
  driver: string;
  /** Folder of the operator's Docker login. */
  dockerConfig: string;
  /** Of the logs of containers whose compose file sets none; undefined: as Docker keeps them. */
  logBounds: LogBounds | undefined;
  /** How long containers may take to get healthy, and have to run without a healthcheck; in ms. */
  health: { timeout: number; steady: number };
  /** How long requests wait while an app is stopped, and those under way go on; ms, 0: not. */
  cutover: { hold: number; drain: number };
  /** Name of Caddy's container. */
  caddyContainer: string;
  /** Resolves once Caddy lets go of the configuration before. */
  proxiesIdle(): Promise<void>;
  /** The requests that Caddy has under way. @throws CoveyError `unavailable` */
  caddyRequests(signal: AbortSignal): Promise<Requests[]>;
  balance: BalanceControl;
  standIn: StandIn;
  tenants: Tenants;
}

export interface ActionOptions {
  signal: AbortSignal;
  report: Report;
  /** On whose behalf it is done: another node asks for it before it takes data. */
  mandate: Mandate;
}

/** What the coordinator's own steps work with; the operation's app is locked. */
export interface CoordinatorDeps {
  /** Lets requests wait on `node`, not on `from`; `longer` than usual by so many seconds. */
  hold(ends: { node: string; from: string; longer?: number }, signal: AbortSignal): Promise<void>;
  /** Lets them go on to where they came from. */
  giveBack(signal: AbortSignal): Promise<void>;
  /** The app's maintenance, as far as the operation of that id has to do with it. */
  maintained(operation: string): Record<'begin' | 'end', (signal: AbortSignal) => Promise<void>>;
  /** Takes the lease from its holder, if it was not renewed. Errors: `refused`, `conflict`. */
  takeLease(
    lease: { holder: string; incarnation: string; counter: number; notBefore: number },
    signal: AbortSignal,
  ): Promise<void>;
  /** Gives back the lock of the app whose data was taken. */
  unlock(): Promise<void>;
  /** Writes the record, if it changes, and that it is committed. Errors: `conflict`. */
  commit(options: CoordinatorOptions): Promise<void>;
  /** Resolves when every live node serves what was committed. Errors: `unavailable`. */
  acknowledge(signal: AbortSignal): Promise<void>;
}

export interface CoordinatorOptions {
  /** The step that it is, and the node on whose behalf it is done. */
  step: { id: string; node: string };
  signal: AbortSignal;
  results: Results;
}

/**
 * Each reported line is one gRPC message, queued in memory until the client reads it. Without these
 * limits, the output of a script could fail its step or exhaust the peer's memory.
 */
const OUTPUT_LIMITS = { lineCharacters: 2_000, burstLines: 10_000, linesPerSecond: 100 };

/** Returns a callback that reports a command's output line by line, within `OUTPUT_LIMITS`. */
export function lines(report: Report): (line: string) => void {
  const { lineCharacters, burstLines, linesPerSecond } = OUTPUT_LIMITS;
  let allowance = burstLines;
  let refilledAt = performance.now();
  let hasDropped = false;
  return (line) => {
    const now = performance.now();
    allowance = Math.min(burstLines, allowance + ((now - refilledAt) / 1_000) * linesPerSecond);
    refilledAt = now;
    if (allowance >= 1) {
      allowance -= 1;
      report(-1, line.length > lineCharacters ? `${line.slice(0, lineCharacters)}…` : line);
    } else if (!hasDropped) {
      hasDropped = true;
      report(-1, 'The command prints too fast: some lines are not shown.');
    }
  };
}

/** Percent between two reports of one phase. */
const PACE = 25;

/** The same for git, which counts up to 100 % in each of its phases: not every one is told. */
export function percents(report: Report): (line: string) => void {
  let last = { phase: '', percent: -1 };
  return (line) => {
    const [, phase = '', number] = /^(?:remote: )?([^:]+):\s+(\d+)%/.exec(line) ?? [];
    const percent = Number(number);
    if (number === undefined) return report(-1, line);
    if (phase === last.phase && percent < last.percent + PACE) return;
    last = { phase, percent };
    report(percent, phase);
  };
}
