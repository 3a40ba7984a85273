import { CoveyError } from '../../../lib/errors.ts';
import type { RemoteHost } from '../remote.ts';

/** The means of the old host to read an app's files. */
export interface HostTools {
  /** How a program gets to read every file, with the owners that the app's containers see. */
  access: 'root' | 'sudo' | 'container';
  /** False if rsync, find or sync is missing or too limited. The cluster then provides them. */
  hasCopyPrograms: boolean;
  /** The CPU architecture as Docker names it. */
  architecture: string;
}

/** Prints one `NAME=VALUE` line for each fact, and changes nothing. */
const PROBE_SCRIPT = `export LC_ALL=C
echo "uid=$(id -u)"
echo "architecture=$(docker version --format '{{.Server.Arch}}')"
echo "security=$(docker info --format '{{.SecurityOptions}}')"
echo "rsync=$(rsync --version 2> /dev/null | tr '\\n' ' ')"
find /dev/null -printf 'find=gnu\\n' 2> /dev/null
sync --help 2>&1 | grep -q -e ' -f' && echo sync=filesystem
command -v tar > /dev/null && echo tar=yes
command -v ldd > /dev/null && echo ldd=yes
[ "$(id -u)" != 0 ] && sudo -n env true 2> /dev/null && echo sudo=yes
true`;

/** rsync 3.1.0 introduced protocol 31, which has times in nanoseconds. */
const MIN_RSYNC_PROTOCOL = 31;

const probes = new WeakMap<RemoteHost, HostTools>();

/**
 * Checks that the files of the old host can be read. It changes nothing there.
 * @throws CoveyError `refused` if a program is missing, and the errors of `RemoteHost.run`
 */
export async function checkCopyTools(host: RemoteHost, signal: AbortSignal): Promise<HostTools> {
  const cached = probes.get(host);
  if (cached) return cached;
  const label = 'The check for rsync';
  const tools = parseHostTools(host.name, await host.run(['sh', '-c', PROBE_SCRIPT], { signal, label }));
  probes.set(host, tools);
  return tools;
}

/** Interprets the output of the probe. Exported for its test. */
export function parseHostTools(hostName: string, output: string): HostTools {
  const facts = new Map([...output.matchAll(/^(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]));
  const architecture = facts.get('architecture');
  if (!architecture)
    throw new CoveyError('refused', `${hostName} cannot use Docker.`, {
      hint: 'Connect as root or as a member of the group `docker`, and check that Docker is running.',
    });
  const access = chooseAccess(facts);
  const missing = (access === 'container' ? ['tar', 'ldd'] : ['tar']).filter((name) => !facts.has(name));
  if (missing.length > 0)
    throw new CoveyError('refused', `Cannot read files on ${hostName} without ${missing.join(' and ')}.`, {
      hint: 'Install the missing programs there, and run the command again.',
    });
  const rsync = facts.get('rsync') ?? '';
  const protocol = Number(/^rsync\s+version .*?protocol version (\d+)/.exec(rsync)?.[1]);
  const hasRsync = protocol >= MIN_RSYNC_PROTOCOL && !/no (ACLs|xattrs)/.test(rsync);
  return { access, architecture, hasCopyPrograms: hasRsync && facts.has('find') && facts.has('sync') };
}

function chooseAccess(facts: ReadonlyMap<string | undefined, string | undefined>): HostTools['access'] {
  // With user namespaces, the host sees other owners than the containers do.
  if (/name=(rootless|userns)/.test(facts.get('security') ?? '')) return 'container';
  if (facts.get('uid') === '0') return 'root';
  return facts.has('sudo') ? 'sudo' : 'container';
}
