import { type AppRecord, formatRecord } from '../../src/app/record.ts';

/** The node that is measured. */
export const SELF = 'node1';

/** The addresses at which the cluster's apps are reached. */
export interface Addresses {
  /** The address of each node, by name. */
  nodes: Readonly<Record<string, string>>;
  /** The `address:port` of the upstream that serves all apps. */
  upstream: string;
}

export interface BenchApp {
  name: string;
  master: string;
  /** Additional domains. */
  extraDomains: readonly string[];
  /** Incremented by each deploy. */
  release: number;
  /**
   * The index of the app. It determines the app's record, which is therefore the same in every run.
   */
  number: number;
}

/** Returns the apps 0 to `count - 1`. Every second app runs on one of `others`, in rotation. */
export function makeApps(count: number, others: readonly string[]): BenchApp[] {
  return Array.from({ length: count }, (_, number) => ({
    name: `site${String(number).padStart(4, '0')}_main`,
    master: number % 2 === 0 ? SELF : (others[((number - 1) / 2) % others.length] ?? SELF),
    extraDomains: [],
    release: 1,
    number,
  }));
}

/** Returns the host of an app's first domain. */
export function hostOf({ name }: BenchApp): string {
  return `www.${name.replace('_', '-')}.bench.example`;
}

export function keyOf({ name }: BenchApp): string {
  return `app/${name}`;
}

/**
 * Returns the record of an app. It has one or two domains. Every third app uses only HTTP, and
 * every twentieth has its own TCP port.
 */
export function recordOf(app: BenchApp, { nodes, upstream }: Addresses): string {
  const { name, master, number, release } = app;
  const domains = [
    hostOf(app),
    ...(number % 4 < 2 ? [hostOf(app).replace('www.', '')] : []),
    ...app.extraDomains,
  ];
  const schemes = number % 3 === 0 ? ['http'] : ['http', 'https'];
  const urls = domains.flatMap((domain) => schemes.map((scheme) => `${scheme}://${domain}`));
  const container = `${name.replace('_', '-')}-web-1`;
  const record: AppRecord = {
    repo_url: `https://git.bench.example/sites/${name.replace('_main', '')}.git`,
    branch: 'main',
    master,
    slave: null,
    ip: nodes[master] ?? '',
    deploy_id: `r${release}`,
    previous_deploy_id: null,
    deploy_date: '2026-01-01T00:00:00.000000',
    domains,
    urls: urls.join(','),
    caddyfile: `${urls.join(', ')} {\n    encode gzip\n    header X-App ${name}\n    reverse_proxy ${upstream}\n}\n`,
    haproxy: number % 20 === 0 ? portOf(number, container) : {},
    ct: { web: container },
    // With volumes, the node would search for snapshots that do not exist.
    volumes: [],
    commit: release.toString(16).padStart(40, '0'),
  };
  return formatRecord(record);
}

function portOf(number: number, ct: string): AppRecord['haproxy'] {
  const bind = [`*:${20_000 + number}`];
  const backends = [{ name: `tcp${number}`, port: 22, peer_port: 30_000 + number, ct }];
  return { [`tcp${number}`]: { frontend: { mode: 'tcp', bind }, backends } };
}
