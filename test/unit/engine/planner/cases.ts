import type { AppRecord } from '../../../../src/app/record.ts';
import type { Release, ReleaseVolume } from '../../../../src/app/release.ts';
import type { FenceAction } from '../../../../src/engine/actions/coordinator.ts';
import type { NodeSurvey } from '../../../../src/engine/actions/survey.ts';
import type { Action, ActionKind, Plan } from '../../../../src/engine/plan.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../../src/engine/planner/deploy-input.ts';

export const NODES = ['n1', 'n2', 'n3', 'n4'];
const NOW = Date.UTC(2026, 0, 2);

export const identity = {
  repoUrl: 'https://git.example.com/x/foo',
  branch: 'master',
  name: 'foo_master.12345',
  project: 'foomaster12345',
};

const volume = (short: string, replicated = true): ReleaseVolume => ({
  short,
  full: `${identity.project}_${short}`,
  driver: replicated ? 'ours' : 'local',
  replicated,
  labels: {},
});

export interface App {
  master: string;
  slave?: string | null;
  commit?: string;
  /** The short names of the replicated volumes. `local` lists the others. */
  volumes?: string[];
  local?: string[];
  urls?: string[];
  caddyfile?: string;
  haproxy?: AppRecord['haproxy'];
  domains?: string[];
  /** Whether automatic failover is enabled. */
  takeover?: boolean;
}

export const full = (names: string[] = []) => names.map((name) => volume(name).full);

export const record = (
  {
    master,
    slave = null,
    commit,
    volumes,
    urls = [],
    domains = [],
    takeover,
    caddyfile = '',
    haproxy = {},
  }: App,
  id: string,
): AppRecord => ({
  repo_url: identity.repoUrl,
  branch: identity.branch,
  master,
  slave,
  ...(commit && { commit }),
  ip: '10.0.0.1',
  deploy_id: id,
  deploy_date: '',
  domains,
  urls: urls.join(','),
  caddyfile,
  haproxy,
  ct: { web: 'foo-web-1' },
  volumes: full(volumes),
  takeover: takeover ? { after: '10s', max_age: '1h' } : null,
});

export const release = (
  { volumes = [], local = [], urls = [], caddyfile = '', haproxy = {} }: App,
  hasUpdateScript = true,
): Release => ({
  commit: '0123456789abcdef',
  containers: {},
  volumes: [...volumes.map((name) => volume(name)), ...local.map((name) => volume(name, false))],
  caddyfile,
  urls,
  domains: [],
  haproxy,
  hasUpdateScript,
  hasPostMigrateScript: false,
  host: { ports: [], networks: [], external: [] },
  checkUrls: [],
  serviceJson: '',
  built: [],
  unchanged: [],
  warnings: [],
});

export interface Case {
  before?: App;
  after: App;
  update?: boolean;
  script?: boolean;
  live?: string[];
  coordinator?: string;
  /** The full names of the volumes that exist on the new master. */
  held?: string[];
  /**
   * Set for a failover: the short names of the volumes whose hour-old replicas the new master has.
   */
  replicas?: string[];
  /** Set for an automatic failover. */
  fence?: FenceAction;
  inMaintenance?: boolean;
  /** Whether the previous release is running. False if a user has stopped it. */
  running?: boolean;
  /** The nodes that have request holding enabled. Defaults to all nodes. */
  holding?: string[];
  /** The app's containers on the master. `swap` lists the services that may start next to them. */
  containers?: NodeSurvey['containers'];
  swap?: Release['swap'];
  /**
   * Whether a new master can create containers in advance: it has none of the app's, and its peer
   * supports the step.
   */
  creating?: boolean;
}

export const input = ({
  before,
  after,
  update = false,
  script = true,
  live,
  coordinator,
  held,
  replicas,
  fence,
  inMaintenance = false,
  running = true,
  holding = NODES,
  containers = [],
  swap = null,
  creating = true,
}: Case): DeployInput => ({
  coordinator: coordinator ?? 'n4',
  identity,
  releaseDir: `/deploy/${identity.name}-new`,
  root: '/deploy',
  existing: before && { name: identity.name, record: record(before, 'old'), index: 5 },
  record: record(after, 'new'),
  additionalSurveys: {},
  release: { ...release(after, script), swap },
  survey:
    before && before.master === after.master
      ? {
          volumes: held ?? full(before.volumes),
          images: { 'foo:latest': 'sha256:1' },
          running,
          replicas: {},
          containers,
          holds: holding.includes(after.master),
          creates: false,
        }
      : {
          volumes: held ?? [],
          images: {},
          running: false,
          replicas: Object.fromEntries(
            full(replicas).map((name) => [name, { snapshot: `${name}@then`, at: NOW - 3_600_000 }]),
          ),
          containers: [],
          holds: holding.includes(after.master),
          creates: creating,
        },
  oldSurvey:
    before && before.master !== after.master && !replicas
      ? {
          volumes: full([...(before.volumes ?? []), ...(before.local ?? [])]),
          images: { 'foo:latest': 'sha256:1' },
          running,
          replicas: {},
          containers: [],
          holds: holding.includes(before.master),
          creates: false,
        }
      : undefined,
  update,
  inMaintenance,
  releases: [],
  live: live ?? NODES,
  images: null,
  insecure: false,
  data: replicas ? { from: 'replicas', fence } : { from: 'volumes' },
  now: NOW,
});

export const plan = (each: Case): Plan => planDeploy(input(each));
/** Returns a running container for a survey. */
export const running = (service: string, more: Partial<NodeSurvey['containers'][number]> = {}) => ({
  id: `old-${service}`,
  service,
  name: `foo-${service}-1`,
  image: `${service}:latest`,
  spare: true,
  lasting: true,
  ...more,
});

export const ids = ({ steps }: Plan) => steps.map(({ id }) => id);

export const actionOf = <K extends ActionKind>({ steps }: Plan, id: `${K}@${string}`) =>
  steps.find((step) => step.id === id)?.action as Extract<Action, { kind: K }> | undefined;
