import { execFile } from 'node:child_process';
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { KvEntry } from '../../../../src/consul/kv.ts';
import type { Member } from '../../../../src/consul/members.ts';
import {
  type CertificateRenewalDeps,
  syncNodeCertificates,
} from '../../../../src/handlers/certificates/renewal.ts';
import { periodicNodeChecks } from '../../../../src/handlers/doctor/node-checks.ts';
import { runChecks } from '../../../../src/lib/check.ts';
import { initCa, issueCertificate } from '../../../../src/rpc/ca.ts';
import { connectToPeer } from '../../../../src/rpc/connection.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { type LiveTls, openLiveTls } from '../../../../src/rpc/tls.ts';
import { loadConfig } from '../../../support/config.ts';
import { createCleanup, logger, startServer } from '../../peer/support.ts';

const DAY_MS = 24 * 3_600_000;
const daysAgo = (days: number) => new Date(Date.now() - days * DAY_MS);
const { signal } = new AbortController();
const cleanup = createCleanup();
let dir: string;
let entries: Map<string, KvEntry>;
const pathTo = (...parts: string[]) => join(dir, ...parts);

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-node-certificates-'));
  entries = new Map();
  await initCa({ dir: pathTo('ca'), now: daysAgo(1_000) });
});
afterEach(async () => {
  await cleanup.run();
  await rm(dir, { recursive: true });
});

const pathsOf = (name: string) => ({
  ca: pathTo(name, 'ca.pem'),
  cert: pathTo(name, 'node.pem'),
  key: pathTo(name, 'node.key'),
  renewed: pathTo(name, 'state/tls/node.pem'),
});

function put(key: string, value: string, index: number): number | undefined {
  if ((entries.get(key)?.modifyIndex ?? 0) !== index) return undefined;
  entries.set(key, { key, value, modifyIndex: index + 1, createIndex: 1 });
  return index + 1;
}

async function startNode(name: string, issued: Date | undefined) {
  if (issued)
    await issueCertificate({ name, role: 'peer', dir: pathTo('ca'), out: pathTo(name), now: issued });
  const paths = pathsOf(name);
  const tls = await openLiveTls({ paths, node: name, logger });
  const server = await startServer(tls, { Cluster: { Apps: async () => ({ apps: [{ name }] }) } });
  cleanup.add(() => server.stop(0));
  const kv: CertificateRenewalDeps['kv'] = {
    get: async (key) => entries.get(key),
    cas: async (key, value, index) => put(key, value, index),
    list: async () => [...entries.values()],
    remove: async (key) => entries.delete(key),
  };
  const members = async () => ['node1', 'node2'].map((each) => ({ name: each, state: 'alive' }) as Member);
  const checkCertificates = () =>
    syncNodeCertificates({ node: name, paths, tls, kv, members, logger }, signal);
  return { tls, port: server.port, checkCertificates };
}

async function queryName(tls: LiveTls, port: number, name: string): Promise<unknown> {
  const connection = connectToPeer({ host: '127.0.0.1', port, name }, { tls });
  try {
    return (await connection.call(clusterMethods.Apps, {})).apps[0]?.name;
  } finally {
    connection.close();
  }
}

it('a peer with the CA key renews an expired certificate, and both peers reconnect without a restart', async () => {
  const node1 = await startNode('node1', daysAgo(700));
  const node2 = await startNode('node2', daysAgo(900));
  await expect(queryName(node1.tls, node2.port, 'node2')).rejects.toMatchObject({ code: 'unavailable' });
  await expect(queryName(node2.tls, node1.port, 'node1')).rejects.toMatchObject({ code: 'unavailable' });
  await copyFile(pathTo('ca/ca.key'), pathTo('node1/ca.key'));
  for (const each of [node2, node1, node1, node2]) await each.checkCertificates();
  expect(await queryName(node1.tls, node2.port, 'node2')).toBe('node2');
  expect(await queryName(node2.tls, node1.port, 'node1')).toBe('node1');
  for (const { tls } of [node1, node2])
    expect(tls.notAfter.getTime()).toBeGreaterThan(Date.now() + 700 * DAY_MS);
  // Reopen the files, as after a restart.
  const reopened = await openLiveTls({ paths: pathsOf('node2'), node: 'node2', logger });
  expect(reopened.notAfter).toEqual(node2.tls.notAfter);
});

it.each(['missing', 'unreadable', "another node's", 'not yet valid'])(
  'a peer starts although its certificate is %s, and loads a valid one without a restart',
  async (defect) => {
    const node1 = await startNode('node1', daysAgo(1));
    const other = defect === "another node's" ? 'node3' : 'node2';
    if (defect !== 'missing')
      await issueCertificate({
        name: other,
        role: 'peer',
        dir: pathTo('ca'),
        out: pathTo('node2'),
        now: daysAgo(defect === 'not yet valid' ? -9 : 1),
      });
    if (defect === 'unreadable') await writeFile(pathTo('node2/node.pem'), 'junk');
    const node2 = await startNode('node2', undefined);
    await expect(queryName(node1.tls, node2.port, 'node2')).rejects.toMatchObject({ code: 'unavailable' });
    await expect(queryName(node2.tls, node1.port, 'node1')).rejects.toMatchObject({ code: 'unavailable' });
    await issueCertificate({
      name: 'node2',
      role: 'peer',
      dir: pathTo('ca'),
      out: pathTo('node2'),
      force: true,
    });
    await node2.checkCertificates();
    expect(await queryName(node1.tls, node2.port, 'node2')).toBe('node2');
    expect(await queryName(node2.tls, node1.port, 'node1')).toBe('node1');
  },
);

it('`covey ca renew` renews the certificates of all nodes from a Consul export and prints them for import', async () => {
  const nodes = [await startNode('node1', daysAgo(900)), await startNode('node2', daysAgo(900))];
  for (const { checkCertificates } of nodes) await checkCertificates();
  const exported = [...entries.values()].map(({ key, value }) => ({
    key,
    flags: 0,
    value: Buffer.from(value).toString('base64'),
  }));
  const child = execFile(process.execPath, ['bin/covey', 'cluster', 'ca', 'renew', '--dir', pathTo('ca')]);
  child.stdin?.end(JSON.stringify(exported));
  const outputs = [child.stdout, child.stderr].map((stream) => text(stream ?? Readable.from([])));
  const [stdout, stderr] = await Promise.all(outputs);
  expect(stderr).toBe('Renewed: node1, node2.\n');
  for (const { key, value } of JSON.parse(stdout ?? ''))
    put(key, Buffer.from(value, 'base64').toString(), entries.get(key)?.modifyIndex ?? 0);
  for (const { checkCertificates } of nodes) await checkCertificates();
  expect(await queryName(nodes[0]?.tls as LiveTls, nodes[1]?.port ?? 0, 'node2')).toBe('node2');
  expect(await readFile(pathTo('node1/state/tls/node.pem'), 'utf8')).toBe(nodes[0]?.tls.cert);
});

it('a node reports a warning two months before its certificate expires, and later an error', async () => {
  const settings = { node: 'node1', state: pathTo('node1/state'), deploy: dir, tls: pathsOf('node1') };
  const stateAtAge = async (ageDays: number) => {
    await issueCertificate({
      name: 'node1',
      role: 'peer',
      dir: pathTo('ca'),
      out: pathTo('node1'),
      now: daysAgo(ageDays),
      force: true,
    });
    const { ca, cert, key } = settings.tls;
    const text = JSON.stringify({ ...settings, tls: { ca, cert, key } });
    const config = loadConfig({ env: { COVEY_CONFIG: 'test' }, readFile: () => text });
    const tls = await openLiveTls({ paths: pathsOf('node1'), node: 'node1', logger });
    const store = { root: dir, snapshots: async () => [], blockingLeftovers: async () => [] };
    const engine = { containers: async () => [] };
    const all = await runChecks(periodicNodeChecks({ config, tls, store, engine }), signal);
    const names = ['store', 'store space', 'host disk', 'service names', 'certificate dates'];
    expect(all.map(({ check }) => check)).toEqual(names);
    return all.at(-1)?.state;
  };
  expect([
    await stateAtAge(660),
    await stateAtAge(680),
    await stateAtAge(720),
    await stateAtAge(740),
  ]).toEqual(['ok', 'warning', 'error', 'error']);
});
