import { runCommand } from './command.ts';

export type IpFamily = 4 | 6;

/** One of covey's chains in the table `mangle`, where no rule of Docker or of a firewall accepts a packet first. */
export interface MangleChain {
  family: IpFamily;
  name: string;
  /** The built-in chain that jumps to it. */
  parent: 'PREROUTING' | 'INPUT';
}

/** The exit statuses with which iptables reports that the kernel does not have its backend. */
const UNSUPPORTED_STATUSES = [1, 3, 4];

/**
 * Returns the program for a chain, and whether the chain is attached. The kernel applies the rules of both
 * backends, so a failed change must not fall back to the other one, where it would never be updated.
 */
async function inspectChain({ family, name, parent }: MangleChain, signal: AbortSignal) {
  const list = async (backend: string, accept: readonly number[]) => {
    const program = `${family === 4 ? 'iptables' : 'ip6tables'}-${backend}`;
    const args = ['--wait', '--table', 'mangle', '--list-rules', parent];
    const { exitCode, stdout } = await runCommand(program, args, { signal, accept });
    return { program, exitCode, isAttached: stdout.split('\n').includes(`-A ${parent} -j ${name}`) };
  };
  const found = await list('nft', [0, ...UNSUPPORTED_STATUSES]);
  return found.exitCode === 0 ? found : list('legacy', [0]);
}

/** Returns false after a reboot, and after a firewall has flushed the table. */
export const isChainAttached = async (chain: MangleChain, signal: AbortSignal): Promise<boolean> =>
  (await inspectChain(chain, signal)).isAttached;

/**
 * Replaces the rules of a chain atomically. Creates and attaches the chain if needed.
 * @param rules the arguments of each rule
 */
export async function replaceChain(
  chain: MangleChain,
  rules: readonly (readonly string[])[],
  signal: AbortSignal,
): Promise<void> {
  const { name, parent } = chain;
  const { program, isAttached } = await inspectChain(chain, signal);
  const lines = [
    '*mangle',
    `:${name} - [0:0]`,
    ...rules.map((rule) => ['-A', name, ...rule].join(' ')),
    ...(isAttached ? [] : [`-I ${parent} -j ${name}`]),
    'COMMIT\n',
  ];
  await runCommand(`${program}-restore`, ['--wait', '--noflush'], { signal, input: lines.join('\n') });
}
