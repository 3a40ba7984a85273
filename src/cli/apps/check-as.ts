import { type Command, InvalidArgumentError } from 'commander';
import type { Limits } from '../../access/people.ts';
import { ports, processors, size } from '../access/amounts.ts';
import { collect } from '../options.ts';

/**
 * The role that `covey check` assumes, and its limits. Limits that are not set are not enforced.
 */
export interface AsOptions {
  as?: 'tenant';
  domain?: string[];
  submodules?: string[];
  ports?: [number, number];
  cpus?: number;
  memory?: number;
}

const LIMIT_OPTIONS = ['domain', 'submodules', 'ports', 'cpus', 'memory'] as const;

export function addAsOptions(command: Command): Command {
  return command
    .option('--as <role>', 'also apply the restrictions of this role; must be `tenant`', parseRole)
    .option(
      '--domain <domain>',
      'allow this domain, such as "*.agency.example" (repeatable; requires `--as`)',
      collect,
    )
    .option(
      '--submodules <pattern>',
      'allow submodules from these repositories, such as "git.example.com/agency/*" (repeatable; requires `--as`)',
      collect,
    )
    .option(
      '--ports <from-to>',
      'allow publishing these node ports, such as 20000-20099 (requires `--as`)',
      ports,
    )
    .option('--cpus <n>', 'limit the total CPUs of all services (requires `--as`)', processors)
    .option('--memory <size>', 'limit the total memory of all services, such as 4G (requires `--as`)', size);
}

/** Returns the name of the first limit option that was passed without `--as`, if any. */
export const limitAlone = (options: AsOptions): string | undefined =>
  options.as ? undefined : LIMIT_OPTIONS.find((name) => options[name] !== undefined);

function parseRole(text: string): 'tenant' {
  if (text === 'tenant') return text;
  throw new InvalidArgumentError('The only supported role is `tenant`.');
}

export function limitsOf({ domain, submodules, ports, cpus, memory }: AsOptions): Limits {
  return {
    domains: domain ?? ['*'],
    repositories: submodules ?? ['**'],
    nodes: [],
    ports: ports ?? [1, 65_535],
    ...(cpus !== undefined && { cpus }),
    ...(memory !== undefined && { memory }),
  };
}
