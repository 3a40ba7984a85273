import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { additionalNodes } from '../../../app/definition/balanced.ts';
import { closedHostPortsOf } from '../../../app/entrances/host-ports.ts';
import { projectOf } from '../../../app/identity.ts';
import type { AppRecord } from '../../../app/record.ts';
import { appNamesByProject, createAppQuery } from '../../../cluster/app-queries.ts';
import { type ClusterView, recordOf } from '../../../cluster/view.ts';
import { type Container, hasExited } from '../../../docker/containers.ts';
import { type Check, errorFinding, okFinding } from '../../../lib/check.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { writeIfChanged } from '../../../lib/files.ts';
import { type IpFamily, isChainAttached, type MangleChain, replaceChain } from '../../../lib/iptables.ts';
import type { Logger } from '../../../lib/logger.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { poll } from '../../../lib/retry.ts';
import { logStateLoss, openStateFile } from '../../../lib/state-file.ts';
import type { Watched } from '../../../lib/watched.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';

/** How often the chain is checked, because a firewall's restart may remove it. */
const CHECK_INTERVAL_MS = 10_000;

/** `node/lifecycle` creates the same chain before Docker starts. */
const chainOf = (family: IpFamily): MangleChain => ({ family, name: 'COVEY-CLOSED', parent: 'INPUT' });

const closureSchema = z.object({
  project: z.string(),
  ports: z.array(z.int().min(1).max(65_535)),
  /** Set for a release that is not committed yet: the app whose lock its operation holds. */
  operationOf: z.string().optional(),
});
type Closure = z.output<typeof closureSchema>;

const portsOf = (record: AppRecord): number[] => [
  ...new Set(closedHostPortsOf(record).map(({ port }) => port)),
];

const appsWithClosedPorts = createAppQuery(({ name, record }) => {
  const ports = portsOf(record);
  const nodes = [record.master, ...additionalNodes(record)];
  return ports.length > 0 ? [{ project: projectOf(name), ports, nodes }] : [];
});

export interface ClosedPorts {
  /**
   * Closes the ports of a release before its containers start on this node. Errors: `refused`.
   * @param operationOf the app whose lock the operation holds
   */
  closeAhead(
    release: { name: string; record: AppRecord },
    operationOf: string,
    signal: AbortSignal,
  ): Promise<void>;
  /** Keeps the rules current until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
  check: Check;
}

/** Closes the ports in `closedHostPortsOf` on the nodes that run their services. */
export function createClosedPorts(deps: {
  node: string;
  /** The peer's state directory. */
  state: string;
  caddyContainer: string;
  view: () => ClusterView | undefined;
  /** Empty until Docker has listed them. */
  containers: () => readonly Container[];
  /** Is set when the view or the containers change. */
  changes: Pick<Watched<void>, 'changes'>;
  isInOperation(app: string, signal: AbortSignal): Promise<boolean>;
  logger: Pick<Logger, 'error'>;
}): ClosedPorts {
  const { node, state, view, containers, logger } = deps;
  const families: IpFamily[] = existsSync('/proc/net/if_inet6') ? [4, 6] : [4];
  const stored = openStateFile(join(state, 'closed-ports.json'), {
    schema: z.array(closureSchema),
    empty: [],
    loss: logStateLoss(logger, 'the closed ports on the host network are derived from the records again'),
  });
  const withLock = createKeyedLock();
  /** The rules in the kernel, as text. Undefined if this process has not loaded any. */
  let loaded: string | undefined;
  let fault: string | undefined;
  /** The operations that had finished at the last check. The view has their records by the next one. */
  let finished: Closure[] = [];

  /** A container can outlive its record, or still run on a former master that has returned. */
  function closuresNow(before: readonly Closure[]): Closure[] {
    const mayListen = (project: string) =>
      containers().some((each) => each.project === project && each.hostNetwork && !hasExited(each));
    const hasRecord = (project: string) =>
      appNamesByProject(view())
        .get(project)
        ?.some((name) => recordOf(view(), name));
    const recorded = appsWithClosedPorts(view())
      .filter(({ project, nodes }) => nodes.includes(node) || mayListen(project))
      .map(({ project, ports }) => ({ project, ports }));
    const retained = before.filter(
      ({ project, operationOf }) =>
        operationOf !== undefined ||
        (containers().length === 0 && !recorded.some((each) => each.project === project)) ||
        (!hasRecord(project) && mayListen(project)),
    );
    return [...recorded, ...retained];
  }

  /** Replies to an address on a bridge go to that bridge, so no other machine can connect with it. */
  function rulesOf(closures: readonly Closure[], family: IpFamily): string[][] {
    const toPort = (port: number) => ['-p', 'tcp', '-m', 'multiport', '--dports', `${port}`];
    const admitted = closures.flatMap(({ project, ports }) =>
      containers()
        .filter((each) => family === 4 && (each.name === deps.caddyContainer || each.project === project))
        .flatMap(({ networks }) => Object.values(networks))
        .flatMap((address) => ports.map((port) => ['-s', address, ...toPort(port), '-j', 'RETURN'])),
    );
    // A connection that the node has opened may use the same number as its local port.
    const drop = ['-m', 'conntrack', '--ctdir', 'ORIGINAL', '-j', 'DROP'];
    const dropped = closures.flatMap(({ ports }) => ports.map((port) => [...toPort(port), ...drop]));
    return closures.length === 0 ? [] : [['-i', 'lo', '-j', 'RETURN'], ...admitted, ...dropped];
  }

  async function sync(update: (before: Closure[]) => Closure[], signal: AbortSignal): Promise<void> {
    const file = await stored;
    const before = file.value();
    const closures = closuresNow(update(before));
    // Most nodes never need the chain.
    if (closures.length === 0 && before.length === 0) return;
    const text = JSON.stringify([closures, rulesOf(closures, 4)]);
    if (text === loaded) return;
    // A peer that starts must not lock out Caddy while it waits for Docker's list.
    const isPremature = containers().length === 0 && JSON.stringify(closures) === JSON.stringify(before);
    if (isPremature && (await isChainAttached(chainOf(4), signal))) return;
    loaded = undefined;
    for (const family of families) await replaceChain(chainOf(family), rulesOf(closures, family), signal);
    const ports = new Set(closures.flatMap((each) => each.ports));
    await Promise.all([
      file.set(closures),
      writeIfChanged(join(state, 'closed-ports'), [...ports].map((port) => `${port}\n`).join(''), {
        sync: true,
      }),
    ]);
    loaded = text;
  }

  async function recheck(signal: AbortSignal): Promise<void> {
    const closures = (await stored).value();
    if (closures.length === 0) return syncOrReport((before) => before, signal);
    for (const family of families) if (!(await isChainAttached(chainOf(family), signal))) loaded = undefined;
    const expired = finished;
    await syncOrReport((before) => before.filter((each) => !expired.includes(each)), signal);
    finished = [];
    for (const each of closures) {
      // Without Consul, the port stays closed.
      const isRunning =
        each.operationOf === undefined ||
        (await deps.isInOperation(each.operationOf, signal).catch(() => true));
      if (!isRunning) finished.push(each);
    }
  }

  function report(thrown: unknown): void {
    const message = singleLine(asCoveyError(thrown).message);
    if (message !== fault) logger.error(`Cannot close the ports of protected sites, will retry: ${message}`);
    fault = message;
  }

  async function syncOrReport(update: (before: Closure[]) => Closure[], signal: AbortSignal): Promise<void> {
    try {
      await withLock('rules', () => sync(update, signal), signal);
      fault = undefined;
    } catch (thrown) {
      if (!signal.aborted) report(thrown);
    }
  }

  const hint = 'Check that `iptables --table mangle --list` works on the node.';
  return {
    async closeAhead({ name, record }, operationOf, signal) {
      const closure = { project: projectOf(name), ports: portsOf(record), operationOf };
      if (closure.ports.length === 0) return;
      const update = (before: Closure[]) => [
        ...before.filter((each) => each.operationOf !== operationOf),
        closure,
      ];
      try {
        await withLock('rules', () => sync(update, signal), signal);
      } catch (cause) {
        signal.throwIfAborted();
        throw new CoveyError(
          'refused',
          `Cannot close port ${closure.ports.join(', ')} on ${node}, which would bypass the protection of ${name}: ${asCoveyError(cause).message}`,
          { cause, hint },
        );
      }
    },
    async run(signal) {
      const onChanges = async () => {
        for await (const _ of deps.changes.changes(signal)) await syncOrReport((before) => before, signal);
      };
      const periodic = { intervalMs: CHECK_INTERVAL_MS, isAligned: true, waitsFirst: true, onError: report };
      await Promise.all([onChanges(), poll(() => recheck(signal), periodic, signal)]);
    },
    check: {
      name: 'closed ports',
      hint,
      async run() {
        if (fault)
          return errorFinding(
            `cannot close the ports of protected sites on the host network: ${fault}`,
            hint,
          );
        const ports = new Set((await stored).value().flatMap((each) => each.ports));
        return okFinding(
          ports.size === 0 ? 'no protected site uses the host network' : [...ports].join(', '),
        );
      },
    },
  };
}
