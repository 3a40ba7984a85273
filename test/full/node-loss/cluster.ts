// A lab of five nodes with a DNS server, and apps from `covey up` with its default settings.
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { startDnsServer } from '../../../lab/dns-server.ts';
import * as lab from '../../../lab/lab.ts';
import { limited } from '../../../lab/run.ts';
import type { StatusReply__Output as StatusReply } from '../../../src/generated/covey/v1/StatusReply.ts';
import { missingRows, rowsInSnapshots } from '../../e2e/fleet.ts';
import { covey, eventually, must, NODES, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { createLaptop, fetchPage } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { loggingCommand, overlaps, WRITE_LOG_DIR, writePeriodsByFile } from '../../e2e/write-log.ts';
import { type Client, startClient, type Write } from './client.ts';

const FIVE_NODES = ['node1', 'node2', 'node3', 'node4', 'node5'];
export const TTL_SECONDS = 5;
const ZONE = 'covey.test';
/** A record in the same zone that covey does not own. */
const FOREIGN = { name: `mail.${ZONE}`, address: '127.0.0.25' };
const SETTLE_TIMEOUT_MS = 240_000;
export const LAB_OPTIONS = { log: (line: string) => process.stderr.write(`lab: ${line}\n`) };

const hostOf = (app: string) => `${app}.${ZONE}`;

const compose = (app: string) => `services:
  web:
    build: .
    restart: unless-stopped
    ports: ["80:8000"]
${loggingCommand(app)}
    volumes: ["data:/data", "${WRITE_LOG_DIR}:/writes"]
volumes:
  data:
`;

/** Replaces the lab with new machines. Other test files expect three. */
export async function recreateLab(nodes: number = NODES.length) {
  await lab.down(LAB_OPTIONS);
  return await lab.up(nodes, LAB_OPTIONS);
}

async function deployApps(names: readonly string[]): Promise<void> {
  const laptop = await createLaptop();
  const deployApp = async (name: string) => {
    await laptop.write(name, { 'compose.yaml': compose(name), release: 'one\n' }, NOTES_TEMPLATE);
    const writeLog = ['--host-path', WRITE_LOG_DIR, '--share', WRITE_LOG_DIR];
    await laptop.covey(name, 'up', '--domain', hostOf(name), ...writeLog, '--yes');
    await fetchPage('node1', hostOf(name), '/release');
  };
  await limited(
    2,
    names.map((name) => () => deployApp(name)),
  ).finally(laptop.remove);
}

export type Cluster = Awaited<ReturnType<typeof startCluster>>;

export async function startCluster(appCount: number) {
  const machines = await recreateLab(FIVE_NODES.length);
  const dns = await startDnsServer({ zone: ZONE });
  await dns.update(`update add ${FOREIGN.name}. 60 A ${FOREIGN.address}`);
  const provider = ['--provider', 'rfc2136', '--server', dns.server];
  const set = ['covey', 'dns', 'set', ZONE, ...provider, '--name', `*.${ZONE}`, '--ttl', `${TTL_SECONDS}`];
  const configured = await runOn('node1', set, { input: dns.credentialsText });
  expect(configured.exitCode, configured.stderr).toBe(0);
  for (const node of FIVE_NODES) await must(node, 'mkdir', '-p', WRITE_LOG_DIR);
  const apps = Array.from({ length: appCount }, (_, index) => `app${index + 1}`);
  await deployApps(apps);
  const ca = await rootCertificate('node1');
  const clients = new Map<string, Client>();
  /** The nodes that are off or partitioned, each with the function that brings it back. */
  const lost = new Map<string, (node: string) => Promise<void>>();
  const liveNodes = () => FIVE_NODES.filter((node) => !lost.has(node));
  const anyNode = () => liveNodes()[0] as string;

  // `covey status` exits with an error status if it reports a problem.
  const status = async () => JSON.parse((await covey(anyNode(), 'status', '--json')).stdout) as StatusReply;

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

  /** Waits until all nodes are in DNS, status has no problem, and every app would fail over. */
  async function waitUntilHealthy(): Promise<void> {
    await waitForDns(FIVE_NODES);
    await eventually(
      status,
      ({ problems, risks }) =>
        problems.length === 0 &&
        risks.filter(({ failover }) => failover === 'automatic').length === apps.length,
      SETTLE_TIMEOUT_MS,
      3_000,
    );
  }

  /** Returns the acknowledged writes that the running app does not have. */
  async function missingWrites(app: string): Promise<Write[]> {
    const writes = (clients.get(app) as Client).acknowledged();
    const { body } = await eventually(
      () => requestVia(anyNode(), { host: hostOf(app), path: '/notes', ca }),
      (page) => page.status === 200,
    );
    const missing = new Set(missingRows(rowsOf(writes), body));
    return writes.filter(({ row }) => missing.has(row));
  }

  return {
    dns,
    clients,
    liveNodes,
    status,
    waitForDns,
    waitForReplicas,
    waitUntilHealthy,
    missingWrites,
    startClients(intervalMs: number): void {
      for (const app of apps)
        clients.set(app, startClient({ host: hostOf(app), ca, dnsServer: dns.server }, intervalMs));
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
    /** Boots or reconnects all lost nodes. */
    async restoreNodes(): Promise<void> {
      await Promise.all([...lost].map(([node, restore]) => restore(node)));
      lost.clear();
    },
    /** Returns the node that updates the DNS records. */
    async dnsWriter(): Promise<string> {
      const read = async () =>
        JSON.parse(await must(anyNode(), 'covey', 'dns', 'show', '--json')).zones[0].writer;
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
     * snapshot, and that DNS was never empty. All nodes must be running.
     * @returns the number of rows that are only in snapshots
     */
    async expectInvariants(): Promise<number> {
      const logs = await Promise.all(FIVE_NODES.map(writePeriodsByFile));
      let onlyInSnapshots = 0;
      for (const [app, client] of clients) {
        const periods = logs.flatMap((files) => files.get(app) ?? []);
        expect(periods, `write log of ${app}`).not.toEqual([]);
        expect(overlaps(periods), `two writers of ${app}`).toEqual([]);
        expect(client.emptyResponses(), `empty DNS responses for ${app}`).toBe(0);
        const rows = rowsOf(await missingWrites(app));
        onlyInSnapshots += rows.length;
        if (rows.length === 0) continue;
        await eventually(
          async () => ({ app, lostRows: missingRows(rows, await rowsInSnapshots(app, FIVE_NODES)) }),
          ({ lostRows }) => lostRows.length === 0,
        );
      }
      expect(await dns.query(FOREIGN.name)).toEqual([FOREIGN.address]);
      return onlyInSnapshots;
    },
    /** Prints the end of each peer's log, because the machines are removed after the test. */
    async printLogs(): Promise<void> {
      for (const node of FIVE_NODES) {
        const { stdout, stderr } = await runOn(node, ['docker', 'logs', '--tail', '300', 'covey-peer']);
        process.stdout.write(`== ${node}\n${stdout}${stderr}`);
      }
    },
  };
}

const rowsOf = (writes: readonly Write[]) => writes.map(({ row }) => row);
