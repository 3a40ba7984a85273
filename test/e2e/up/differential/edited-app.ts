import { must } from '../../support.ts';
import type { Laptop } from '../laptop.ts';
import { ANCHOR } from './features.ts';
import { FIRST_PORT, type GeneratedProject } from './generate.ts';
import { type Facts, type Observation, observeProject } from './observe.ts';
import { writeProject } from './run.ts';

const VOLUMES = '/var/lib/buttervolume/volumes';
const MARKS = '.marks';

/** Compose's and covey's own labels name the release that has created a container. */
const RELEASE_FACT = /^Config\.Labels\.(com\.docker\.compose\.|covey\.)|^Config\.Image$|^time /;

/** A mount of the project's directory shows the files that covey generates for each release. */
const GENERATED_FILE = /^content .*\/covey\.(compose|values)\.yml$/;

/** Docker chooses the subnet. The projects declare addresses only in 10.213.0.0/16. */
const ASSIGNED_ADDRESS = /^joined (?!10\.213\.).+/;

/** Omits the facts that may depend on an app's past, including the files in its volumes. */
function lastingFacts(facts: Facts): Facts {
  const volumes = Object.entries(facts).flatMap(([key, value]) =>
    key.startsWith('storage ') && value.startsWith('volume') ? key.slice('storage '.length) : [],
  );
  const isData = (key: string) => {
    const [, path] = /^(?:content|owner|mode|writable) (.*)/.exec(key) ?? [];
    return volumes.some((volume) => `${path}/`.startsWith(`${volume}/`));
  };
  const lasting = Object.entries(facts).filter(
    ([key]) => !RELEASE_FACT.test(key) && !GENERATED_FILE.test(key) && !isData(key),
  );
  return Object.fromEntries(
    lasting.map(([key, value]) => [
      key,
      value.replace(/\/deploy\/[^/]+/g, 'RELEASE').replace(ASSIGNED_ADDRESS, 'joined fixed'),
    ]),
  );
}

/** Returns the commands and observations for the app of a sequence. */
export function editedApp(laptop: Laptop, node: string, name: string) {
  const shell = async (script: string) =>
    (await must(node, 'sh', '-c', script)).split('\n').filter((line) => line !== '');

  /** Runs a command, and returns the services that its plan changes. */
  async function covey(args: string[], expectedExitCode = 0): Promise<string[]> {
    const { exitCode, stdout, stderr } = await laptop.attempt(name, [...args, '--json']);
    if (exitCode !== expectedExitCode)
      throw new Error(
        `covey ${args.join(' ')} exited with status ${exitCode}:\n${stdout.slice(-1_500)}\n${stderr}`,
      );
    const plan = stdout
      .split('\n')
      .map((line) => JSON.parse(line))
      .findLast((message) => message.plan)?.plan;
    return (plan?.services ?? []).flatMap(({ service, change }) => (change === 'kept' ? [] : service)).sort();
  }

  async function deploy(project: GeneratedProject, flags: string[] = [], exitCode = 0): Promise<string[]> {
    await writeProject(laptop.pathOf(name), project);
    return covey(['up', '--yes', '--name', name, ...flags], exitCode);
  }

  return {
    covey,
    deploy,
    create: (project: GeneratedProject, flags: string[] = []) =>
      deploy(project, [
        `--domain=${name}.apps.lab=${ANCHOR}:${FIRST_PORT}`,
        '--master',
        node,
        '--no-replica',
        ...flags,
      ]),

    async observe({ hosts }: GeneratedProject): Promise<Observation> {
      const observation = await observeProject(
        node,
        name,
        hosts.map(({ host, port }) => `${host}:${port}`),
      );
      return Object.fromEntries(
        Object.entries(observation).map(([key, facts]) => [key, lastingFacts(facts)]),
      );
    },

    /** Returns the names of the entrances that admit some clients. */
    async openEntrances(): Promise<string[]> {
      const { entrances } = JSON.parse(await laptop.covey(name, 'domain', 'list', name, '--json'));
      return entrances.flatMap((entrance) => (entrance.clients === 'nobody' ? [] : entrance.name));
    },

    /** Returns the IDs and start times of each service's containers. */
    async runs(): Promise<Record<string, string>> {
      const format = '{{index .Config.Labels "com.docker.compose.service"}} {{.Id}} {{.State.StartedAt}}';
      const lines = await shell(
        `docker inspect -f '${format}' $(docker ps -aq -f label=com.docker.compose.project=${name})`,
      );
      const byService = Map.groupBy(lines.sort(), (line) => line.split(' ')[0]);
      return Object.fromEntries([...byService].map(([service, all]) => [service, all.join()]));
    },

    /** Appends a mark to each volume, if one is given. Returns all marks by volume. */
    async marks(mark = ''): Promise<Record<string, string>> {
      const lines = await shell(
        `cd ${VOLUMES} && for volume in ${name}_*; do printf '${mark}' >> $volume/${MARKS}; echo $volume $(cat $volume/${MARKS}); done`,
      );
      return Object.fromEntries(lines.map((line) => line.split(' ')));
    },
  };
}
