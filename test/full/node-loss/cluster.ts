// A lab of five nodes with a DNS server, and apps from `covey up` with its default settings.
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { startDnsServer } from '../../../lab/dns-server.ts';
import * as lab from '../../../lab/lab.ts';
import { limited } from '../../../lab/run.ts';
import type { StatusReply__Output as StatusReply } from '../../../src/generated/covey/v1/StatusReply.ts';
import { records } from '../../e2e/consul-keys.ts';
import { missingRows } from '../../e2e/fleet.ts';
import { covey, eventually, must, NODES, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { createLaptop } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { clearWriteLogs, overlaps, WRITE_LOG_DIR, writePeriodsByFile } from '../../e2e/write-log.ts';
import { loadImage } from '../../real-apps/images.ts';
import { HOST_PATH, type LabApp } from './apps.ts';
import { type Client, startClient, type Write } from './client.ts';
import { repairMachine } from './machine-faults.ts';
import { rowsInNoSnapshot } from './snapshot-rows.ts';

export const FIVE_NODES = ['node1', 'node2', 'node3', 'node4', 'node5'];
export const TTL_SECONDS = 5;
const ZONE = 'covey.test';
/** A record in the same zone that covey does not own. */
const FOREIGN = { name: `mail.${ZONE}`, address: '127.0.0.25' };
const SETTLE_TIMEOUT_MS = 240_000;
export const LAB_OPTIONS = { log: (line: string) => process.stderr.write(`lab: ${line}\n`) };

const hostOf = (app: string) => `${app}.${ZONE}`;

/** Replaces the lab with new machines. Other test files expect three. */
export async function recreateLab(nodes: number = NODES.length) {
  await lab.down(LAB_OPTIONS);
  return await lab.up(nodes, LAB_OPTIONS);
}

/** Deploys the apps that do not exist yet, and starts those that an interrupted run left stopped. */
async function ensureApps(apps: readonly LabApp[]): Promise<void> {
  for (const node of FIVE_NODES) await must(node, 'mkdir', '-p', WRITE_LOG_DIR, HOST_PATH);
  for (const image of new Set(apps.flatMap(({ images }) => images))) await loadImage(image);
  const existing = await eventually(records, () => true);
  const laptop = await createLaptop();
  const ensureApp = async ({ name, files, upstream }: LabApp) => {
    await laptop.write(name, files, NOTES_TEMPLATE);
    const writeLog = ['--host-path', WRITE_LOG_DIR, '--share', WRITE_LOG_DIR];
    if (!existing.has(name))
      await laptop.covey(name, 'up', '--domain', `${hostOf(name)}=${upstream}`, ...writeLog, '--yes');
    else if (existing.get(name)?.stopped) await laptop.covey(name, 'start', name, '--wait');
  };
  await limited(
    3,
    apps.map((app) => () => ensureApp(app)),
  ).finally(laptop.remove);
}

/** Undoes the faults of an interrupted run, and loads the working tree's sources into the lab. */
export async function resumeLab(): Promise<void> {
  await Promise.all(FIVE_NODES.map(repairMachine));
  await lab.up(FIVE_NODES.length, LAB_OPTIONS);
}

export type Cluster = Awaited<ReturnType<typeof startCluster>>;

/** Sets up DNS and the apps in a running lab of five nodes. Reuses those of an earlier run. */
export async function startCluster(apps: readonly LabApp[]) {
  const machines = await Promise.all(
    FIVE_NODES.map(async (name) => ({ name, address: await lab.address(name) })),
  );
  const dns = await startDnsServer({ zone: ZONE, reuse: true });
  await dns.update(`update add ${FOREIGN.name}. 60 A ${FOREIGN.address}`);
  const provider = ['--provider', 'rfc2136', '--server', dns.server];
  const set = [
    'covey',
    'cluster',
    'dns',
    'set',
    ZONE,
    ...provider,
    '--name',
    `*.${ZONE}`,
    '--ttl',
    `${TTL_SECONDS}`,
  ];
  const configured = await runOn('node1', set, { input: dns.credentialsText });
  expect(configured.exitCode, configured.stderr).toBe(0);
  await ensureApps(apps);
  const ca = await rootCertificate('node1');
  const clients = new Map<string, Client>();
  /** The rows that an earlier check has found in snapshots. */
  const savedWrites = new Set<Write>();
  /** The nodes that are off, partitioned or broken, each with the function that brings it back. */
  const lost = new Map<string, (node: string) => Promise<void>>();
  const liveNodes = () => FIVE_NODES.filter((node) => !lost.has(node));
  const anyNode = () => liveNodes()[0] as string;

  // `covey status` exits with an error status if it reports a problem.
  const status = async () => JSON.parse((await covey(anyNode(), 'status', '--json')).stdout) as StatusReply;

  /** Returns the master of each app. This costs far less than `status`. */
  async function masters(): Promise<Map<string, string>> {
    const all = await eventually(
      () => records(anyNode()),
      () => true,
    );
    return new Map(apps.map(({ name }) => [name, String(all.get(name)?.master)]));
  }

  /** Returns the rows of a running app, one per line. Throws if it does not respond with them. */
  async function readRows(name: string, within?: number): Promise<string> {
    const { api } = apps.find((app) => app.name === name) as LabApp;
    const page = await requestVia(anyNode(), { host: hostOf(name), ca, within, ...api.list });
    if (page.status !== 200) throw new Error(`${name} responded with ${page.status} through ${anyNode()}.`);
    return api.parse(page.body);
  }

  const waitForRows = (app: string) =>
    eventually(
      () => readRows(app),
      () => true,
      120_000,
      1_000,
    );

  /** Waits until DNS has exactly the addresses of these nodes. */
  async function waitForDns(nodes = liveNodes()): Promise<void> {
    const expected = machines.filter(({ name }) => nodes.includes(name)).map(({ address }) => address);
    await eventually(
      () => dns.query(hostOf('any')),
      (addresses) => isDeepStrictEqual(addresses, expected),
      SETTLE_TIMEOUT_MS,
      1_000,
    );
  }

  /** Waits until every app has its master and a complete replica on live nodes. */
  async function waitForReplicas(): Promise<void> {
    const isProtected = ({ master, slave, atRiskSeconds }: StatusReply['risks'][number]) =>
      liveNodes().includes(master) && liveNodes().includes(slave) && atRiskSeconds >= 0;
    await eventually(
      status,
      ({ risks }) => risks.filter(isProtected).length === apps.length,
      SETTLE_TIMEOUT_MS,
      3_000,
    );
  }

  /** A crashing worker is intended, and long freezes result from five nodes on one host. */
  const isExpected = ({ app, reason, subject }: StatusReply['details'][number]) =>
    reason === 'freeze-long' ||
    (['container-failing', 'service-down'].includes(reason) &&
      apps.some(
        ({ name, crashingService }) => name === app && crashingService && subject.includes(crashingService),
      ));

  /** Returns the unexpected problems, and the apps that would not fail over. */
  async function obstacles(): Promise<string[]> {
    const { details, risks } = await status();
    const problems = details.filter((each) => each.severity === 'error' && !isExpected(each));
    return [
      ...problems.map(({ reason, message }) => `${reason}: ${message}`),
      ...apps.flatMap(({ name }) => {
        const risk = risks.find(({ app }) => app === name);
        return risk?.failover === 'automatic' ? [] : [`${name} would not fail over: ${risk?.reason}`];
      }),
    ];
  }

  /** Waits until all nodes are in DNS, status has no problem, and every app responds and would fail over. */
  async function waitUntilHealthy(): Promise<void> {
    await waitForDns(FIVE_NODES);
    await eventually(obstacles, (all) => all.length === 0, SETTLE_TIMEOUT_MS, 2_000);
    await Promise.all(apps.map(({ name }) => waitForRows(name)));
  }

  /** Returns the acknowledged writes that the running app does not have, except those checked before. */
  async function missingWrites(app: string): Promise<Write[]> {
    const writes = (clients.get(app) as Client).acknowledged().filter((write) => !savedWrites.has(write));
    const missing = new Set(missingRows(rowsOf(writes), await waitForRows(app)));
    return writes.filter(({ row }) => missing.has(row));
  }

  return {
    apps,
    dns,
    clients,
    liveNodes,
    status,
    masters,
    readRows,
    waitForDns,
    waitForReplicas,
    waitUntilHealthy,
    missingWrites,
    startClients(intervalMs: number): void {
      // The apps may have the rows of an earlier run.
      const prefix = `${Date.now().toString(36)}-`;
      for (const { name, api } of apps) {
        const site = { host: hostOf(name), ca, dnsServer: dns.server };
        clients.set(name, startClient(site, intervalMs, { prefix, requestFor: api.add }));
      }
    },
    /** Waits until every client has written through each address in DNS without a failure. */
    async waitForClients(): Promise<void> {
      const since = Date.now();
      const failing = async () =>
        [...clients]
          .filter(([, client]) => !client.hasStreak(since, FIVE_NODES.length))
          .map(([app, client]) => ({ app, lastFailure: client.failed().at(-1) }));
      await eventually(failing, (all) => all.length === 0, 90_000);
    },
    stopClients: () => Promise.all([...clients.values()].map((client) => client.stop())),
    async switchOff(node: string): Promise<void> {
      lost.set(node, lab.start);
      await lab.kill(node);
    },
    async partition(node: string): Promise<void> {
      lost.set(node, lab.heal);
      await lab.partition(node);
    },
    /** Injects a fault of `machine-faults.ts`, and sends no more commands to the node. */
    async breakNode(node: string, fault: (node: string) => Promise<unknown>): Promise<void> {
      lost.set(node, repairMachine);
      await fault(node);
    },
    /** Boots, reconnects or repairs all lost nodes. */
    async restoreNodes(): Promise<void> {
      await Promise.all([...lost].map(([node, restore]) => restore(node)));
      lost.clear();
    },
    /** Returns the node that updates the DNS records. */
    async dnsWriter(): Promise<string> {
      const read = async () =>
        JSON.parse(await must(anyNode(), 'covey', 'cluster', 'dns', 'show', '--json')).zones[0].writer;
      return await eventually(read, (writer) => liveNodes().includes(writer));
    },
    async consulLeader(): Promise<string> {
      const output = await must(anyNode(), 'consul-api', 'status/leader');
      const leader = machines.find(({ address }) => output.includes(`"${address}:`));
      if (leader === undefined) throw new Error(`Consul has no leader: ${output}`);
      return leader.name;
    },
    /**
     * Checks that no app ever ran on two nodes, that every acknowledged row is in its app or in a
     * snapshot, and that DNS was never empty. All nodes must be running. Clears the write logs.
     * @returns the number of rows since the last call that are only in snapshots
     */
    async expectInvariants(): Promise<number> {
      const logs = await Promise.all(FIVE_NODES.map(writePeriodsByFile));
      await clearWriteLogs(FIVE_NODES);
      const savedBefore = savedWrites.size;
      for (const app of apps) {
        const { name, writeLogs } = app;
        const periodsIn = (file: string) => logs.flatMap((files) => files.get(file) ?? []);
        for (const file of writeLogs) expect(periodsIn(file), `write log ${file}`).not.toEqual([]);
        expect(overlaps(writeLogs.flatMap(periodsIn)), `two writers of ${name}`).toEqual([]);
        expect(clients.get(name)?.emptyResponses(), `empty DNS responses for ${name}`).toBe(0);
      }
      const checkRows = async (app: LabApp) => {
        const missing = await missingWrites(app.name);
        await eventually(
          async () => ({ app: app.name, lostRows: await rowsInNoSnapshot(app, rowsOf(missing), FIVE_NODES) }),
          ({ lostRows }) => lostRows.length === 0,
          60_000,
          2_000,
        );
        for (const write of missing) savedWrites.add(write);
      };
      await Promise.all(apps.map(checkRows));
      expect(await dns.query(FOREIGN.name)).toEqual([FOREIGN.address]);
      return savedWrites.size - savedBefore;
    },
  };
}

const rowsOf = (writes: readonly Write[]) => writes.map(({ row }) => row);
