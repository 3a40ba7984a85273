// The operations of a sequence. Each is generated from the state that the earlier ones have left.
import { seededRandom } from '../../../support/gossip-simulation.ts';
import type { AccessRequest } from './oracles.ts';
import { CLI_NODE, CONTAINER_PORTS, type PortMapping } from './project.ts';

export interface AppState {
  /** The first name of the app, and the name of its directory. */
  sequence: string;
  app: string;
  master: string;
  /** The hosts that the app has now. */
  hosts: readonly string[];
  /** The ports in its directory's compose file. The first is that of `web`, which a domain replaces. */
  mappings: readonly PortMapping[];
  /** The sites and ports that have been protected. */
  rules: readonly string[];
  /** The first of the ten ports that belong to the sequence. */
  firstPort: number;
  hasEarlierRelease: boolean;
}

export interface AccessOperation extends AccessRequest {
  /** The arguments of each CLI command. */
  commands: string[][];
  /** The state after the commands have succeeded. They already run with its `mappings`. */
  changes?: Partial<AppState>;
}

const HOST_PREFIXES = ['', 'www.', 'alt.'];
const FIRST_PORT = 20_000;
const PORTS_PER_SEQUENCE = 10;

/** The names and ports of 1,000 consecutive seeds are distinct. */
export function initialState(seed: number): AppState {
  const app = `access${seed}`;
  const firstPort = FIRST_PORT + (seed % 1_000) * PORTS_PER_SEQUENCE;
  const mappings = [
    { service: 'web', published: firstPort, target: 8000 },
    { service: 'store', published: firstPort + 2, target: 9000 },
  ] as const;
  return {
    sequence: app,
    app,
    master: 'node1',
    hosts: [],
    mappings,
    rules: [],
    firstPort,
    hasEarlierRelease: false,
  };
}

export const hostOf = ({ sequence }: AppState, prefix = ''): string => `${prefix}${sequence}.lab`;

const storePortsOf = (mappings: readonly PortMapping[]): string[] =>
  mappings.slice(1).map(({ published }) => `${published}`);

const DEPLOYED = { hasEarlierRelease: true };

export function firstDeploy(state: AppState, hosts: readonly string[]): AccessOperation {
  const domains = hosts.flatMap((host) => ['--domain', `${host}=web:8000`]);
  const nodes = ['--master', state.master, '--replica', CLI_NODE, '--no-failover'];
  return {
    commands: [['up', '--name', state.app, ...domains, ...nodes, '--yes']],
    serves: [...hosts, ...storePortsOf(state.mappings)],
  };
}

export const protect = (
  { app, rules }: AppState,
  site: string,
  flags: readonly string[],
): AccessOperation => ({
  commands: [['domain', 'protect', app, site, ...flags, '--wait']],
  restricts: true,
  changes: { rules: [...new Set([...rules, site])] },
});

export const removeDomains = ({ app }: AppState, hosts: readonly string[]): AccessOperation => ({
  commands: [['domain', 'remove', app, ...hosts, '--yes', '--wait']],
  changes: DEPLOYED,
});

interface Choices {
  pick<T>(options: readonly T[]): T;
  officeAddress: string;
}

/** Returns undefined if the operation does not apply to the state. */
type Generator = (state: AppState, choices: Choices) => AccessOperation | undefined;

const up = ({ app }: AppState, ...flags: string[]) => ['up', '--name', app, ...flags, '--yes', '--wait'];

const protectSite: Generator = (state, { pick, officeAddress }) => {
  if (state.hosts.length === 0) return undefined;
  const site = pick(['*', pick(state.hosts)]) + pick(['', '', '/admin']);
  const office = ['--from', officeAddress];
  return protect(
    state,
    site,
    pick([office, office, ['--sign-in'], ['--password'], [...office, '--sign-in']]),
  );
};

const protectPort: Generator = (state, { pick, officeAddress }) => {
  const ports = storePortsOf(state.mappings);
  return ports.length > 0 ? protect(state, pick(ports), ['--from', officeAddress]) : undefined;
};

const unpublish: Generator = (state, { pick }) => {
  const ports = storePortsOf(state.mappings);
  if (ports.length === 0) return undefined;
  return {
    commands: [up(state, '--unpublish', pick(ports))],
    restricts: true,
    serves: ports,
    changes: DEPLOYED,
  };
};

const unprotect: Generator = ({ app, hosts, rules }, { pick }) => {
  if (rules.length === 0) return undefined;
  const site = pick(rules);
  const [name = ''] = site.split('/');
  return {
    commands: [['domain', 'unprotect', app, site, '--wait']],
    opens: name === '*' ? hosts : [name],
    changes: { rules: rules.filter((each) => each !== site) },
  };
};

/** Adds, replaces or removes an entry of `ports`. */
const edit: Generator = (state, { pick }) => {
  const published = state.firstPort + pick([4, 6, 8]);
  const added = pick<PortMapping>([
    ...CONTAINER_PORTS.store.map((target) => ({ service: 'store' as const, published, target })),
    { service: 'store', published, target: 9000 },
    { service: 'store', published, target: 9000, isLoopback: true },
    { service: 'web', published, target: 8000 },
  ]);
  const others = state.mappings.filter((each) => each.published !== published);
  const fewer = others.length > 1 ? others.slice(0, -1) : others;
  const mappings = pick([[...others, added], [...others, added], [...fewer, added], fewer]);
  return { commands: [up(state)], serves: storePortsOf(mappings), changes: { ...DEPLOYED, mappings } };
};

const addDomain: Generator = (state, { pick }) => {
  const unused = HOST_PREFIXES.map((prefix) => hostOf(state, prefix)).filter(
    (host) => !state.hosts.includes(host),
  );
  if (unused.length === 0) return undefined;
  const host = pick(unused);
  return {
    commands: [['domain', 'add', state.app, `${host}=web:8000`, '--yes', '--wait']],
    serves: [host],
    changes: DEPLOYED,
  };
};

const removeDomain: Generator = (state, { pick }) =>
  state.hosts.length > 0 ? removeDomains(state, pick([state.hosts, [pick(state.hosts)]])) : undefined;

const rollBack: Generator = ({ app, hasEarlierRelease }, { pick }) =>
  hasEarlierRelease
    ? {
        commands: [['rollback', app, ...pick([[], ['--code-only']]), '--yes', '--wait']],
        servesEarlier: true,
      }
    : undefined;

const rename: Generator = ({ app }) => ({
  commands: [['app', 'rename', app, `${app}r`, '--yes', '--wait']],
  changes: { app: `${app}r` },
});

const move: Generator = ({ app, master: from }) => {
  const master = from === 'node1' ? 'node2' : 'node1';
  return {
    commands: [['move', app, '--to', master, '--replica', CLI_NODE, '--yes', '--wait']],
    changes: { master },
  };
};

const preview: Generator = ({ app, hosts }) =>
  hosts.length > 0 ? { commands: [['app', 'preview', app, '.', '--wait']], isCopy: true } : undefined;

const restoreCopy: Generator = ({ app, sequence }) => ({
  commands: [
    ['backup', 'create', app, '--wait'],
    ['backup', 'restore', `${sequence}copy`, '--from', app, '--online', '--yes', '--wait'],
  ],
  isCopy: true,
});

const RESTRICTIONS = [protectSite, protectSite, protectSite, protectPort, unpublish];
const CHANGES = [edit, edit, addDomain, addDomain, removeDomain, removeDomain, rollBack, rollBack, rollBack];
const OTHERS = [
  protectSite,
  protectSite,
  protectPort,
  unpublish,
  unprotect,
  rename,
  move,
  preview,
  restoreCopy,
];

export type Step = (state: AppState) => AccessOperation;

/** Returns a first deploy and four operations. The first is a restriction, so that the others can break one. */
export function randomSteps(seed: number, officeAddress: string): Step[] {
  const random = seededRandom(seed);
  const pick = <T>(options: readonly T[]): T => options[Math.floor(random() * options.length)] as T;
  const stepFrom =
    (generators: readonly Generator[]): Step =>
    (state) =>
      pick(generators)(state, { pick, officeAddress }) ?? stepFrom(generators)(state);
  const deploy: Step = (state) =>
    firstDeploy(
      state,
      pick([[''], [''], ['', 'www.']]).map((prefix) => hostOf(state, prefix)),
    );
  const any = stepFrom([...CHANGES, ...OTHERS]);
  return [deploy, stepFrom(RESTRICTIONS), any, any, any];
}
