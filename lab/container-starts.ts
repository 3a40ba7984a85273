import { mustExec } from './containers.ts';
import { names } from './settings.ts';

/** Each process has its own file, because the follower of a killed run keeps writing. */
const LOG = `/run/lab-container-starts-${process.pid}`;
const FORMAT = ['project', 'service']
  .map((name) => `{{index .Actor.Attributes "com.docker.compose.${name}"}}`)
  .join(' ');

// Docker itself stores only its last 256 events.
const FOLLOW = `: > ${LOG}
setsid timeout 3h docker events --filter type=container --filter event=start --format "$1" >> ${LOG} 2>&1 &
echo $!`;

export interface ContainerStart {
  project: string;
  service: string;
}

/** Records the starts of containers on these machines, until the result is disposed of. */
export async function recordContainerStarts(nodes: readonly string[]) {
  const shell = (node: string, script: string, ...args: string[]) =>
    mustExec(names.machine(node), ['sh', '-ec', script, 'sh', ...args]);
  const followers = await Promise.all(
    nodes.map(async (node) => ({ node, pid: await shell(node, FOLLOW, FORMAT), readLines: 0 })),
  );

  async function readNewStarts(follower: (typeof followers)[number]): Promise<ContainerStart[]> {
    // The signal fails if the follower has exited, and so has missed starts.
    const log = await shell(follower.node, `kill -0 "$1"; cat ${LOG}`, follower.pid);
    const lines = log.split('\n').filter(Boolean).slice(follower.readLines);
    follower.readLines += lines.length;
    return lines.map((line) => {
      const [project = '', service = ''] = line.split(' ');
      return { project, service };
    });
  }

  return {
    /** Returns the starts since the previous call. */
    readNew: async (): Promise<ContainerStart[]> => (await Promise.all(followers.map(readNewStarts))).flat(),
    async [Symbol.asyncDispose](): Promise<void> {
      await Promise.all(followers.map(({ node, pid }) => shell(node, `kill "$1"; rm ${LOG}`, pid)));
    },
  };
}
