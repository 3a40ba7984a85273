import { type NamedRecord, recordSchema } from '../../src/app/record.ts';
import type { Member } from '../../src/consul/members.ts';
import { createGossipReplica } from '../../src/gossip/replica.ts';
import { version } from '../../src/lib/version.ts';
import { type Fact, factSchemas } from '../../src/observed/facts.ts';
import { createFactPublisher } from '../../src/observed/node-facts.ts';

/** A healthy cluster of any size, for measuring how work grows. */
export interface SizedCluster {
  members: Member[];
  apps: NamedRecord[];
}

/**
 * Returns a cluster whose apps have a site, two containers, a volume and automatic failover. `node1`
 * is the slave of all apps, so its work grows with the cluster. The other nodes are the masters.
 */
export function sizedCluster(size: { nodes: number; apps: number }): SizedCluster {
  const members = Array.from(
    { length: size.nodes },
    (_, at): Member => ({
      name: `node${at + 1}`,
      address: `127.0.0.${at + 1}`,
      state: 'alive',
      server: at < 5,
    }),
  );
  const apps = Array.from({ length: size.apps }, (_, at) => {
    const name = `sized${at}`;
    const master = members[1 + (at % (size.nodes - 1))];
    const url = `http://${name}.example`;
    const record = recordSchema.parse({
      repo_url: `https://git.example/${name}`,
      branch: 'main',
      commit: 'c'.repeat(40),
      master: master?.name,
      ip: master?.address,
      slave: 'node1',
      deploy_id: 'r1',
      deploy_date: '2026-01-01T00:00:00.000000',
      domains: [`${name}.example`],
      urls: url,
      caddyfile: `${url} {\n  reverse_proxy ${name}-web-1:80\n}\n`,
      ct: { web: `${name}-web-1`, db: `${name}-db-1` },
      volumes: [`${name}_data`],
      takeover: { after: '10s', max_age: '2h' },
    });
    return { name, record };
  });
  return { members, apps };
}

/** Returns a gossip replica with the facts that a member would publish. `publishLoad` changes one. */
export function sizedNode({ members, apps }: SizedCluster, { name: node, address }: Member) {
  const now = Date.now();
  const replica = createGossipReplica({
    node,
    incarnation: now,
    now: Date.now,
    random: Math.random,
    keepTombstones: 3_600_000,
    keepGone: 3_600_000,
  });
  const { publish } = createFactPublisher(replica.write);
  const own = apps.filter(({ record }) => record.master === node);
  const stored = [...own, ...apps.filter(({ record }) => record.slave === node)];
  publish('peer', new Map([[undefined, { version, address }]]));
  publish(
    'reach',
    new Map(
      members
        .filter(({ name }) => name !== node)
        .map(({ name }) => [name, { node: name, reached: true, since: now }]),
    ),
  );
  publish('container', new Map(own.flatMap(containerFacts).map((fact) => [fact.name, fact])));
  publish('volume', new Map(stored.map((app) => [`${app.name}_data`, volumeFact(app, node, now)])));
  publish('size', new Map(own.map(({ name }) => [name, { app: name, memoryBytes: 1e6, dataBytes: 1e6 }])));
  const capacity = {
    cpus: 4,
    memoryBytes: 2e10,
    memoryAvailableBytes: 1e10,
    storeBytes: 2e11,
    storeFreeBytes: 1e11,
  };
  const publishLoad = () =>
    publish('load', new Map([[undefined, { ...capacity, load: 1, networkBytes: replica.revision() }]]));
  publishLoad();
  publish('serving', new Map([[undefined, { generation: 1 }]]));
  return { replica, publishLoad };
}

const containerFacts = ({ name: app, record }: NamedRecord): Fact<'container'>[] =>
  Object.entries(record.ct).map(([service, name]) =>
    factSchemas.container.parse({ app, service, name, state: 'running', health: '', restarts: 0 }),
  );

function volumeFact({ name: app, record }: NamedRecord, node: string, now: number): Fact<'volume'> {
  const live = record.master === node;
  return factSchemas.volume.parse({
    app,
    live,
    volume: `${app}_data`,
    snapshots: 20,
    newest: `${app}_data@${record.deploy_date}`,
    newestAt: now,
    diverged: [],
    replicatedTo: live ? record.slave : '',
    replicatedAt: live ? now : 0,
    intervalMs: live ? 3_600_000 : 0,
    replicationError: '',
  });
}
