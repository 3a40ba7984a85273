import { seededRandom } from '../../../support/gossip-simulation.ts';
import { ANCHOR, BASE_IMAGE, FEATURES, type Fragment, type GeneratedFile } from './features.ts';

export const DEFAULT_SEED = 1;

/** The features of one round are spread over this many projects, which run at the same time. */
const PROJECTS_PER_ROUND = 2;

/** A project gets further services only for features that fit in none of these. */
const SERVICES_PER_PROJECT = 5;

export const FIRST_PORT = 8_100;
const FIRST_NODE_PORT = 18_100;

export interface GeneratedService {
  name: string;
  port: number;
  fragments: (Fragment & { feature: string })[];
}

type Definitions = Record<string, Record<string, unknown>>;

export interface GeneratedProject {
  /** The name of the directory, and so of the Compose project and of the app. */
  name: string;
  services: GeneratedService[];
  compose: { services: Definitions; networks?: Definitions; volumes?: Definitions };
  files: Record<string, GeneratedFile>;
  /** The names that each container tries to reach, and the services that they stand for. */
  hosts: { host: string; service: string; port: number }[];
}

/** An HTTP server that responds with its client's address. Its argument is the port. */
const SERVER = `use IO::Socket::INET;
$SIG{TERM} = $SIG{INT} = sub { exit }; $SIG{PIPE} = 'IGNORE';
$server = IO::Socket::INET->new(LocalPort => shift, Listen => 128, ReuseAddr => 1) or die $!;
while ($client = $server->accept) {
  sysread $client, $request, 4096;
  print $client "HTTP/1.0 200 OK\\r\\n\\r\\n", $client->peerhost;
  close $client;
}`;

const serviceDefaults = (port: number) => ({
  image: BASE_IMAGE,
  pull_policy: 'never',
  command: ['perl', '-e', SERVER.replaceAll('$', () => '$$'), `${port}`],
  // Unknown names fail at once, and no query leaves the container.
  dns: ['127.0.0.1'],
});

export const anchorNameOf = (project: string): string => `covey-${project.replace('-', '')}-main`;

export const anchorOf = (project: string): Fragment => ({
  service: {
    container_name: anchorNameOf(project),
    ipc: 'shareable',
    volumes: [`${ANCHOR}:/m/${ANCHOR}`],
    healthcheck: { test: 'test -d "$$PWD"', interval: '1h', start_period: '1m', start_interval: '200ms' },
  },
  top: { volumes: { [ANCHOR]: {} } },
  hosts: [anchorNameOf(project)],
});

/** Several features can add entries to these keys of one service. */
const MERGED_KEYS = ['volumes', 'environment', 'labels', 'secrets', 'configs', 'networks', 'depends_on'];

export function areCompatible(one: Fragment, other: Fragment): boolean {
  const excludes = ({ service, conflicts = [] }: Fragment, { service: keys }: Fragment) =>
    [...conflicts, ...Object.keys(service).filter((key) => !MERGED_KEYS.includes(key))].some(
      (key) => key in keys,
    );
  return !excludes(one, other) && !excludes(other, one);
}

/** Joins lists and mappings. Any other value replaces the first. */
function merge(first: unknown, second: unknown): unknown {
  if (Array.isArray(first) && Array.isArray(second)) return [...first, ...second];
  if (!(first instanceof Object && second instanceof Object)) return second;
  const entries = Object.entries(second).map(([key, value]) => [key, merge(Object(first)[key], value)]);
  return { ...first, ...Object.fromEntries(entries) };
}

/** Returns projects that together have every feature once. The seed decides values and combinations. */
export function generateProjects(seed: number): GeneratedProject[] {
  const random = seededRandom(seed);
  const pick = <T>(...values: [T, ...T[]]): T => values[Math.floor(random() * values.length)] as T;
  const shuffled = <T>(items: readonly T[]): T[] =>
    items
      .map((item) => ({ item, order: random() }))
      .sort((one, other) => one.order - other.order)
      .map(({ item }) => item);
  const features = shuffled(Object.entries(FEATURES)).map(([feature, create], number) => ({
    feature,
    create,
    number,
  }));

  return Array.from({ length: PROJECTS_PER_ROUND }, (_, index) => {
    // covey removes the hyphen from the second name.
    const name = index === 0 ? 'differa' : `differ-${String.fromCharCode(97 + index)}`;
    const newService = (position: number): GeneratedService => ({
      name: `s${position}`,
      port: FIRST_PORT + position,
      fragments: [],
    });
    const services = Array.from({ length: SERVICES_PER_PROJECT }, (_, each) => newService(each + 1));
    for (const { feature, create, number } of features) {
      if (number % PROJECTS_PER_ROUND !== index) continue;
      const input = {
        id: `f${number}`,
        globalId: `covey-differ-f${number}`,
        number,
        nodePort: FIRST_NODE_PORT + number,
        anchorName: anchorNameOf(name),
        pick,
      };
      for (const service of [...shuffled(services), newService(services.length + 1)]) {
        const fragment = create({ ...input, port: service.port });
        if (!service.fragments.every((other) => areCompatible(fragment, other))) continue;
        service.fragments.push({ ...fragment, feature });
        if (!services.includes(service)) services.push(service);
        break;
      }
    }
    const anchor = { name: ANCHOR, port: FIRST_PORT, fragments: [{ ...anchorOf(name), feature: ANCHOR }] };
    return assemble(name, [anchor, ...services]);
  });
}

export function assemble(name: string, services: GeneratedService[]): GeneratedProject {
  const fragments = services.flatMap((service) => service.fragments);
  const definitions = services.map((service) => [
    service.name,
    {
      ...serviceDefaults(service.port),
      ...Object(service.fragments.map((each) => each.service).reduce(merge, {})),
    },
  ]);
  const merged = fragments.reduce<unknown>((all, { top = {} }) => merge(all, top), {
    services: Object.fromEntries(definitions),
  });
  const text = JSON.stringify(merged, undefined, 1);
  const variables = fragments.flatMap((each) => each.variables ?? []);
  const files = [
    ['compose.yaml', text] as const,
    ['.env', `# The project's variables\n${variables.join('\n')}\n`] as const,
    ...fragments.flatMap((each) => Object.entries(each.files ?? {})),
  ];
  return {
    name,
    services,
    compose: JSON.parse(text),
    files: Object.fromEntries(
      files.map(([path, file]) => [path, typeof file === 'string' ? { text: file } : file]),
    ),
    hosts: [
      ...services.flatMap((service) =>
        [
          service.name,
          `${name}-${service.name}-1`,
          ...service.fragments.flatMap(({ hosts = [] }) => hosts),
        ].map((host) => ({ host, service: service.name, port: service.port })),
      ),
      ...fragments
        .flatMap(({ anchorHosts = [] }) => anchorHosts)
        .map((host) => ({ host, service: ANCHOR, port: FIRST_PORT })),
    ],
  };
}
