import { readdir, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { capture } from '../lab/run.ts';
import { hasCode } from '../src/lib/files.ts';

/** Everything that the tests create on a machine has this in its name or command line. */
const TEST_RESOURCE = /covey-/;

/** The lab stays up for the next run, and compose uses one directory for all its builds. */
const PERSISTENT_RESOURCE = /covey-lab|covey-buildx/;

/**
 * Returns one line for each file, mount, process and Docker object of running or finished tests.
 */
export async function listTestResources(): Promise<Set<string>> {
  const found = await Promise.all([files(), mounts(), processes(), dockerObjects()]);
  return new Set(
    found.flat().filter((trace) => TEST_RESOURCE.test(trace) && !PERSISTENT_RESOURCE.test(trace)),
  );
}

async function files(): Promise<string[]> {
  return (await readdir(tmpdir())).map((name) => `file ${join(tmpdir(), name)}`);
}

async function mounts(): Promise<string[]> {
  const lines = (await readFile('/proc/self/mounts', 'utf8')).split('\n');
  return lines.map((line) => `mount ${line.split(' ')[1]}`);
}

/** Lists the processes whose command line mentions a test's temporary directory. */
async function processes(): Promise<string[]> {
  const ids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  const lines = await Promise.all(
    ids.map(async (id) => {
      const command = (await commandOf(id)).replaceAll('\0', ' ').trim();
      return command.includes(join(tmpdir(), 'covey-')) ? [`process ${id} ${command}`] : [];
    }),
  );
  return lines.flat();
}

/** Returns the command line of a process, or '' if the process has exited. */
async function commandOf(id: string): Promise<string> {
  try {
    return await readFile(`/proc/${id}/cmdline`, 'utf8');
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT') || hasCode(thrown, 'ESRCH')) return '';
    throw thrown;
  }
}

/**
 * Lists Docker's containers, networks and volumes. Returns an error line for a listing that fails.
 */
async function dockerObjects(): Promise<string[]> {
  const lists: [string, string[]][] = [
    ['container', ['ps', '--all', '--format', '{{.Names}}']],
    ['network', ['network', 'ls', '--format', '{{.Name}}']],
    ['volume', ['volume', 'ls', '--format', '{{.Name}}']],
  ];
  const found = await Promise.all(
    lists.map(async ([kind, args]) => {
      const listed = await capture(['docker', ...args], { timeout: 60_000 });
      // This line matches `TEST_RESOURCE`, so a failed listing after the tests fails the run.
      if (listed.exitCode !== 0) return [`${kind}: Docker cannot be asked for those of covey-`];
      return listed.stdout.split('\n').map((name) => `${kind} ${name}`);
    }),
  );
  return found.flat();
}
