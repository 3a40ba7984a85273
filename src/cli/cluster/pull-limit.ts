// Docker Hub's limit on anonymous pulls.
import { readFile } from 'node:fs/promises';
import type { MachineFacts } from './facts.ts';
import { onAllMachines } from './parallel.ts';
import type { SshMachine } from './ssh.ts';

/** The references of the images that a node runs, and of those that the peer's image is built from. */
interface NodeImages {
  services: string[];
  build: string[];
}

interface PullingMachine {
  machine: SshMachine;
  facts: Pick<MachineFacts, 'arch' | 'docker'>;
}

interface PullAllowance extends PullingMachine {
  missing: string[];
  /** Undefined if no limit applies, or if it is unknown. */
  remaining: number | undefined;
  /** The address or IPv6 network for which Docker Hub counts the pulls. */
  source: string | undefined;
}

const LOGIN_ADVICE = 'Run `docker login` as root on the machine, with a free Docker account';

export const PULL_LIMIT_HINT = `Docker Hub's pull limit is used up. ${LOGIN_ADVICE}, or wait for up to six hours.`;

/** Returns true for a line with which Docker or BuildKit reports the pull limit. */
export const isPullLimitError = (line: string): boolean =>
  /toomanyrequests|pull rate limit|registry-1\.docker\.io.*429 Too Many Requests/i.test(line);

const readPackageFile = (path: string) => readFile(new URL(`../../../${path}`, import.meta.url), 'utf8');

async function listNodeImages(): Promise<NodeImages> {
  // A build stage has no tag, and an image of another registry starts with a host name.
  const onDockerHub = (references: readonly string[] | null) =>
    [...new Set(references)].filter((each) => each.includes(':') && !/^(covey|[^/]*[.:][^/]*)\//.test(each));
  return {
    services: onDockerHub((await readPackageFile('docker-compose.yml')).match(/(?<=^ +image: )\S+/gm)),
    build: onDockerHub((await readPackageFile('Dockerfile')).match(/(?<=^FROM |^COPY --from=)\S+/gm)),
  };
}

/**
 * Returns the problems, by SSH destination, of the machines that need more pulls than Docker Hub has left.
 * @param machines those that will be installed
 * @param hasPeerImage returns true if the peer's image does not have to be built for an architecture
 */
export async function findPullLimitProblems(
  machines: readonly PullingMachine[],
  hasPeerImage: (arch: string) => boolean,
  signal: AbortSignal,
): Promise<Map<string, string[]>> {
  const { services, build } = await listNodeImages();
  const allowances = await onAllMachines(machines, (each) =>
    readAllowance(each, [...services, ...(hasPeerImage(each.facts.arch) ? [] : build)], signal),
  );
  const problems = new Map<string, string[]>();
  const limited = allowances.filter(({ remaining }) => remaining !== undefined);
  for (const group of Map.groupBy(limited, ({ source, machine }) => source ?? machine.target).values()) {
    // Each machine pulls the services. Any one machine of each architecture builds the peer's image.
    const pulls = group.flatMap(({ missing, machine, facts }) =>
      missing.map((image) => `${services.includes(image) ? machine.target : facts.arch} ${image}`),
    );
    const needed = new Set(pulls).size;
    const remaining = Math.min(...group.map((each) => each.remaining ?? 0));
    if (remaining >= needed) continue;
    const who =
      group.length === 1 ? 'the machine needs' : `the ${group.length} machines that share this limit need`;
    for (const { machine, facts } of group) {
      const install =
        facts.docker === ''
          ? ' Install Docker there first, with `apt-get update && apt-get install docker.io`.'
          : '';
      problems.set(machine.target, [
        `Docker Hub's pull limit has ${remaining} anonymous ${remaining === 1 ? 'pull' : 'pulls'} left, but ${who} up to ${needed}. ${LOGIN_ADVICE}.${install} Alternatively, set a registry mirror, or wait for up to six hours.`,
      ]);
    }
  }
  return problems;
}

async function readAllowance(
  { machine, facts }: PullingMachine,
  images: readonly string[],
  signal: AbortSignal,
): Promise<PullAllowance> {
  const input = await readPackageFile('node/pull-limit.sh');
  const text = await machine.run(['sh', '-s', '--', ...images], {
    label: 'Reading the pull limit',
    signal,
    input,
  });
  const remaining = /^ratelimit-remaining: *(\d+)/im.exec(text)?.[1];
  return {
    machine,
    facts,
    missing: text.match(/(?<=^missing: )\S+/gm) ?? [],
    remaining: remaining === undefined ? undefined : Number(remaining),
    source: /^docker-ratelimit-source: *(\S+)/im.exec(text)?.[1],
  };
}
