// Runs node/firewall on a node over SSH.
import { readFile } from 'node:fs/promises';
import { loadFullEnvironment } from '../../../config/cli-environment.ts';
import { runCommand } from '../../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { type SshMachine, sshArguments } from '../ssh.ts';
import { sshSessionOptions } from '../ssh-session.ts';

export interface FirewallPlan {
  /** `nftables` or `ufw`. */
  backend: string;
  /** The input for `nft -f`, or ufw commands. */
  rules: string;
  /** The ports of other programs that the rules would close, such as `9100/tcp (exporter)`. */
  closes: string[];
  /** The reasons why the rules cannot be applied. */
  problems: string[];
}

export interface InstalledFirewall {
  /** The entries from `--allow`. */
  exceptions: string[];
  usesUfw: boolean;
}

const LABEL = 'The firewall script';
const PROGRAM = '/usr/local/sbin/covey-firewall';
/** The script has to be a file, because it installs a copy of itself. */
const RUN_INPUT = `file=$(mktemp) && trap 'rm -f "$file"' EXIT && cat > "$file" && sh "$file" "$@"`;
const READ_STATE = 'for file; do [ ! -e "$file" ] || cat "$file"; done';

async function runScript(machine: SshMachine, args: readonly string[], signal: AbortSignal): Promise<string> {
  const input = await readFile(new URL('../../../../node/firewall', import.meta.url));
  return machine.run(['sh', '-c', RUN_INPUT, 'sh', ...args], { label: LABEL, signal, input });
}

/** Returns undefined if covey does not manage the machine's firewall. */
export async function readInstalledFirewall(
  machine: SshMachine,
  signal: AbortSignal,
): Promise<InstalledFirewall | undefined> {
  const files = ['/etc/covey/firewall.conf', '/var/lib/covey/firewall-status'];
  const text = await machine.run(['sh', '-c', READ_STATE, 'sh', ...files], { label: LABEL, signal });
  if (!/^backend /m.test(text)) return undefined;
  return {
    exceptions: text.match(/^(?:tcp|udp|from) .+$/gm) ?? [],
    usesUfw: /^(?:backend|active) ufw$/m.test(text),
  };
}

/** Computes a node's rules without changing anything. */
export async function planFirewall(
  machine: SshMachine,
  { exceptions, format = '' }: { exceptions: readonly string[]; format?: string | undefined },
  signal: AbortSignal,
): Promise<FirewallPlan> {
  const lines = (await runScript(machine, ['plan', format, ...exceptions], signal)).split('\n');
  const valuesOf = (key: string) =>
    lines.flatMap((line) => (line.startsWith(`${key} `) ? [line.slice(key.length + 1)] : []));
  return {
    backend: valuesOf('backend').join(''),
    rules: valuesOf('rule').join('\n'),
    closes: valuesOf('closes'),
    problems: valuesOf('problem'),
  };
}

/** Applies the rules, and makes them permanent only if a new SSH connection then succeeds. */
export async function applyFirewall(
  machine: SshMachine,
  exceptions: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  try {
    await runScript(machine, ['try', ...exceptions], signal);
    // A shared connection would pass any firewall.
    const options = await sshSessionOptions(machine.target, signal, { isShared: false });
    await runCommand('ssh', sshArguments(machine.target, ['true'], options), {
      env: loadFullEnvironment(),
      signal,
      label: 'A new SSH connection',
    });
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    throw new CoveyError(code, joinSentences([`Cannot apply the firewall on ${machine.target}.`, message]), {
      cause: thrown,
      hint: 'The node restores its previous rules after a minute. If SSH depends on another port, such as that of a proxy, add it with `--allow`.',
    });
  }
  await runScript(machine, ['confirm'], signal);
}

export async function removeFirewall(machine: SshMachine, signal: AbortSignal): Promise<void> {
  await runScript(machine, ['remove'], signal);
}

/** Opens a node's installed firewall to these IPv4 addresses for one hour. */
export async function admitAddresses(
  machine: SshMachine,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  await machine.run([PROGRAM, 'admit', ...addresses], { label: LABEL, signal });
}
