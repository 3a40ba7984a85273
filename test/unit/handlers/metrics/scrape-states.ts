import { emptyStamp } from '../../../../src/gossip/node-state.ts';
import type { ScrapeState } from '../../../../src/handlers/metrics/node-gauges.ts';
import { evaluateReadiness } from '../../../../src/handlers/metrics/server.ts';
import { publishedFactsOf } from '../../../../src/observed/node-facts.ts';

const NOW = 1_700_000_000_000;

const web = {
  app: 'shop',
  service: 'web',
  name: 'shop_web_1',
  state: 'running',
  health: 'healthy',
  restarts: 0,
  down: false,
  oneOff: false,
};

/** The state of a running node, with a sample for each gauge. */
export const populatedState: ScrapeState = {
  now: NOW,
  facts: {
    peer: { version: '1.0.0', address: '10.0.0.1' },
    serving: { generation: 7 },
    load: {
      load: 0.5,
      cpus: 2,
      memoryBytes: 4_000,
      memoryAvailableBytes: 3_000,
      storeBytes: 100_000,
      storeFreeBytes: 60_000,
      networkBytes: 0,
    },
    containers: [
      { ...web, restarts: 1, member: { service: 'web', role: 'leader', lagBytes: 0 } },
      { ...web, name: 'shop_web_2', restarts: 2 },
      { ...web, service: 'db', name: 'shop_db_1', state: 'exited', health: '', down: true },
    ],
    quarantines: [{ app: 'blog', part: 'caddy', error: 'no such directive' }],
    volumes: [
      {
        volume: 'shop_data',
        app: 'shop',
        live: true,
        snapshots: 3,
        newest: 'shop_data@1',
        newestAt: NOW - 90_000,
        diverged: ['shop_data@0+diverged'],
        kept: [],
        replicatedTo: 'node2',
        replicatedAt: NOW - 90_000,
        intervalMs: 60_000,
        replicationError: 'node2 does not answer',
        clockDoubt: '',
        subvolumes: [],
        trouble: '',
      },
    ],
    lacking: [],
    findings: [{ check: 'host disk', state: 'warning', found: 'it is nearly full', hint: 'make room' }],
    faultyCertificates: [],
    waitingOrders: [],
    sizes: [],
    unchanged: [],
    compared: undefined,
    pausedApps: [],
    failingSites: [],
    notifier: undefined,
    receipts: [],
    tenants: [],
    reach: [
      { node: 'node2', reached: true, since: 1 },
      { node: 'node3', reached: false, since: 1 },
    ],
  },
  services: [
    { app: 'shop', service: 'web', runs: true },
    { app: 'shop', service: 'db', runs: false },
  ],
  verifications: [
    { app: 'shop', good: { at: NOW - 90_000, took: 250_000 }, isFailing: false },
    { app: 'blog', isFailing: true },
  ],
  backups: [
    { app: 'shop', lastGoodAt: NOW - 90_000, isUnhealthy: false },
    { app: 'blog', lastGoodAt: undefined, isUnhealthy: true },
  ],
  repositoryTasks: [
    { task: 'check', hasFailed: true },
    { task: 'prune', hasFailed: false },
  ],
  quorumMembers: [{ app: 'shop', service: 'web', member: 'node3', isHealthy: false }],
  sites: [
    { app: 'shop', url: 'https://shop.example/', cause: 'HTTP 500' },
    { app: 'shop', url: 'https://shop.example/', cause: undefined },
    { app: 'wiki', url: 'https://wiki.example/', cause: undefined },
  ],
  siteCertificates: [
    { app: 'shop', host: 'shop.example', expiresAt: NOW + 1_000, isFaulty: false },
    { app: 'blog', host: 'blog.example', expiresAt: 0, isFaulty: true },
  ],
  updates: [{ app: 'shop', hasFailed: true }],
  appsWithLostSlave: ['blog'],
  consulHasLeader: false,
  newestRecord: 8,
  behindSince: NOW - 2_500,
  certificateExpiresAt: NOW + 1_000,
  checks: evaluateReadiness({
    now: NOW,
    isServing: true,
    hasRecords: true,
    hasApplied: true,
    behindSince: NOW - 2_500,
    isConsulReachable: false,
  }),
};

/** The state of a node that has just started. */
export const emptyState: ScrapeState = {
  now: NOW,
  facts: publishedFactsOf({ stamp: emptyStamp('n1'), entries: [] }),
  services: [],
  verifications: [],
  backups: [],
  repositoryTasks: [],
  quorumMembers: [],
  sites: [],
  siteCertificates: [],
  updates: [],
  appsWithLostSlave: [],
  consulHasLeader: undefined,
  newestRecord: undefined,
  behindSince: undefined,
  certificateExpiresAt: undefined,
  checks: populatedState.checks,
};
