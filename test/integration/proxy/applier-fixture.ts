import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach } from 'vitest';
import { viewOf } from '../../../src/cluster/view.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { host, recordOnFirstNode, sites } from '../../support/records.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

export let signal: AbortSignal;
export let node: Node;
export let applier: Applier;

/** The record of each app by name, serialized as in Consul. */
export let records: Map<string, string>;

/** The peer's state directory. */
let state: string;
export let maintenance: Set<string>;

const newApplier = () => nodeApplier('n1', node, state);

export const record = (name: string, body: string, more: object = {}) => ({
  ...recordOnFirstNode(name),
  caddyfile: `${sites(name)} {\n\trespond "${body}"\n}`,
  ...more,
});

export const put = (name: string, body: string, more: object = {}) =>
  records.set(name, JSON.stringify(record(name, body, more)));

export const broken = (name: string) => ({ caddyfile: `http://${host(name)} {\n\tno_such_directive\n}` });

export const view = () =>
  viewOf({
    apps: [...records].map(([name, value], index) => ({ key: `app/${name}`, value, modifyIndex: index + 1 })),
    maintenance: [...maintenance].map((name) => `maintenance/${name}`),
    members: [
      { name: 'n1', address: '192.0.2.7' },
      { name: 'n2', address: '192.0.2.8' },
    ],
  });

/** Applies the current records. Returns each quarantined part as `APP PART`, with its error. */
export const apply = async () =>
  (await applier.apply(view(), signal)).map(({ app, part, error }) => ({ who: `${app} ${part}`, error }));

export const siteBody = async (name: string) => (await node.visit(host(name))).body;

/** Simulates a restart of the peer, which loses its in-memory state. */
export function restartPeer(): void {
  applier = newApplier();
}

/** Sets up a new node with real proxies and a new applier for each test. */
export function useApplier(): void {
  beforeEach(async () => {
    signal = AbortSignal.timeout(120_000);
    node = await startNode({ publish: [2222] });
    state = await mkdtemp(join(tmpdir(), 'covey-applier-'));
    applier = newApplier();
    records = new Map();
    maintenance = new Set();
  });
  afterEach(async () => {
    await rm(state, { recursive: true });
    await node.dispose();
  });
}
