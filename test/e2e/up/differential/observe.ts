import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { get, type IncomingMessage } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { z } from 'zod';
import { eventually, must, runOn } from '../../support.ts';

/** The modification time of every generated file, in Unix seconds. */
export const ORIGINAL_TIME = 1_600_000_000;

/** The facts about one container, by their keys. */
export type Facts = Record<string, string>;

/** The facts about a project's containers, by `SERVICE/NUMBER`. */
export type Observation = Record<string, Facts>;

const inspectedSchema = z.object({
  Id: z.string(),
  Name: z.string(),
  State: z.object({
    Status: z.string(),
    ExitCode: z.number(),
    Health: z.object({ Status: z.string() }).nullish(),
  }),
  Config: z.looseObject({ Labels: z.record(z.string(), z.string()) }),
  HostConfig: z.looseObject({
    // Compose lists them in the random order of a Go map.
    Ulimits: z
      .array(z.looseObject({ Name: z.string() }))
      .nullish()
      .transform((limits) => limits?.toSorted((one, other) => one.Name.localeCompare(other.Name))),
  }),
  Mounts: z.array(
    z.object({
      Type: z.string(),
      Name: z.string().optional(),
      Destination: z.string(),
      RW: z.boolean(),
    }),
  ),
  NetworkSettings: z.object({
    Networks: z.record(z.string(), z.object({ IPAMConfig: z.unknown() })),
  }),
});
type Inspected = z.output<typeof inspectedSchema>;

/** The number is that in the name. A replacement keeps a higher one in its label. */
const keyOf = ({ Name, Config: { Labels: labels } }: Inspected): string =>
  `${labels['com.docker.compose.service']}/${/-(\d+)$/.exec(Name)?.[1] ?? 1}`;

/** Returns one fact for each value in a tree. A list is one value, and an empty value is omitted. */
function flatten(key: string, value: unknown): [string, string][] {
  if (value === null || value === undefined) return [];
  if (Array.isArray(value)) return value.length === 0 ? [] : [[key, JSON.stringify(value)]];
  if (typeof value !== 'object') return [[key, String(value)]];
  return Object.entries(value).flatMap(([name, item]) => flatten(`${key}.${name}`, item));
}

/** Returns the facts that Docker reports. The probe covers the variables and the mounts' content. */
function inspectedFacts({ Name, State, Config, HostConfig, Mounts, NetworkSettings }: Inspected) {
  const { Env: _, Volumes: __, ...config } = Config;
  // `NetworkMode` names an arbitrary one of the networks. The probe's `host` facts cover it.
  const { Binds: ___, Mounts: ____, NetworkMode: _____, ...host } = HostConfig;
  return [
    ...flatten('Name', Name),
    ...flatten('State', State),
    ...flatten('Config', config),
    ...flatten('HostConfig', host),
    ...Mounts.map(({ Destination, Type, Name: name = '', RW }) => [
      `storage ${Destination}`,
      `${Type} ${RW ? 'rw' : 'ro'} ${name.replace(/^[\da-f]{64}$/, 'anonymous')}`,
    ]),
    ...Object.entries(NetworkSettings.Networks).map(([name, { IPAMConfig }]) => [
      `network ${name}`,
      `joined ${Object(IPAMConfig).IPv4Address ?? ''}`,
    ]),
  ];
}

async function probedFacts(node: string, { Id, State }: Inspected, hosts: readonly string[]) {
  if (State.Status !== 'running') return [];
  const input = await readFile(new URL('probe.pl', import.meta.url));
  const command = ['docker', 'exec', '--interactive', Id, 'perl', '-', `${ORIGINAL_TIME}`, ...hosts];
  // Docker rejects the command while covey freezes the container for a snapshot.
  const { stdout } = await eventually(
    () => runOn(node, command, { input }),
    ({ exitCode, stderr }) => exitCode === 0 && stderr === '',
    30_000,
  );
  return stdout.split('\n').flatMap((line) => (line === '' ? [] : [line.split('\t')]));
}

/**
 * Returns the facts about the containers of a Compose project. Container IDs and the project's name
 * are replaced with fixed words, except in the fact `project`.
 */
export async function observeProject(
  node: string,
  project: string,
  hosts: readonly string[],
): Promise<Observation> {
  const script = 'docker inspect $(docker ps --all --quiet --filter "label=com.docker.compose.project=$1")';
  const containers = await eventually(
    async () =>
      z.array(inspectedSchema).parse(JSON.parse(await must(node, 'sh', '-c', script, 'sh', project))),
    (all) => all.every(({ State }) => State.Health?.Status !== 'starting'),
  );
  const withoutIds = (text: string) =>
    containers.reduce(
      (result, each) => result.replaceAll(each.Id, keyOf(each)).replaceAll(each.Id.slice(0, 12), keyOf(each)),
      text,
    );
  const normalize = (text: string) =>
    withoutIds(text).replace(new RegExp(`(?<![\\w-])${project}`, 'g'), 'PROJECT');
  const observe = async (container: Inspected): Promise<[string, Facts]> => {
    const inspected = inspectedFacts(container).map((fact) => fact.map(normalize));
    const probed = (await probedFacts(node, container, hosts)).map(([key, value = '']) => [
      key,
      key?.startsWith('content ') ? value : normalize(value),
    ]);
    return [keyOf(container), { project, ...Object.fromEntries([...inspected, ...probed]) }];
  };
  return Object.fromEntries(await Promise.all(containers.map(observe)));
}

/** Requests a published port. Returns this machine's address, and the one that the service saw. */
export async function requestPort(host: string, port: number): Promise<{ sent: string; seen: string }> {
  const request = get({ host, port, agent: false, signal: AbortSignal.timeout(10_000) });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return { sent: response.socket.localAddress ?? '', seen: await readText(response) };
}
