// Reads a container's log from Docker's files. `docker logs` stops at the first line that a power cut
// has damaged, and the lab's nodes keep their logs from one test file to the next.
import { must } from './support.ts';

interface LogOptions {
  container?: string;
  /** An ISO time, or `start` for the last start of the container. */
  since?: string;
  /** Runs a shell script on a machine that is not one of the lab's nodes. */
  shell?: (machine: string, script: string) => Promise<string>;
}

const shellOnNode = (node: string, script: string) => must(node, 'sh', '-c', script);

/** Returns the complete lines of both streams, by default those of the peer. */
export async function readLog(
  node: string,
  { container = 'covey-peer', since, shell = shellOnNode }: LogOptions = {},
): Promise<string> {
  const inspect = (field: string) => `docker inspect -f {{.${field}}} ${container}`;
  const script = `${inspect('State.StartedAt')} && cat $(ls -r "$(${inspect('LogPath')})"*)`;
  const [startedAt = '', ...lines] = (await shell(node, script)).split(/[\n\0]+/);
  const from = since === undefined ? 0 : Date.parse(since === 'start' ? startedAt : since);
  return lines
    .flatMap((line) => /\{"log":"(?:[^"\\]|\\.)*","stream":"\w+","time":"[^"]+"\}$/.exec(line) ?? [])
    .map((line) => JSON.parse(line) as { log: string; time: string })
    .filter(({ time }) => Date.parse(time) >= from)
    .map(({ log }) => log)
    .join('');
}
