import { type Command, InvalidArgumentError } from 'commander';
import type { TenantLimits } from '../../access/people.ts';
import { parseCpusOption, parsePortRangeOption, parseSizeOption } from '../access/amounts.ts';
import { collectRepeatedOption } from '../options.ts';

/**
 * The role that `covey check` assumes, and its limits. Limits that are not set are not enforced.
 */
export interface CheckAsOptions {
  as?: 'tenant';
  allowDomain?: string[];
  submodules?: string[];
  ports?: [number, number];
  cpus?: number;
  memory?: number;
}

const LIMIT_OPTIONS = ['allowDomain', 'submodules', 'ports', 'cpus', 'memory'] as const;

export function addCheckAsOptions(command: Command): Command {
  return command
    .option('--as <role>', 'also apply the restrictions of this role; must be `tenant`', parseRole)
    .option(
      '--allow-domain <domain>',
      'allow this domain, such as "*.agency.example" (repeatable; requires `--as`)',
      collectRepeatedOption,
    )
    .option(
      '--submodules <pattern>',
      'allow submodules from these repositories, such as "git.example.com/agency/*" (repeatable; requires `--as`)',
      collectRepeatedOption,
    )
    .option(
      '--ports <from-to>',
      'allow publishing these node ports, such as 20000-20099 (requires `--as`)',
      parsePortRangeOption,
    )
    .option('--cpus <n>', 'limit the total CPUs of all services (requires `--as`)', parseCpusOption)
    .option(
      '--memory <size>',
      'limit the total memory of all services, such as 4G (requires `--as`)',
      parseSizeOption,
    );
}

/** Returns the name of the first limit option that was passed without `--as`, if any. */
export const findLimitWithoutRole = (options: CheckAsOptions): string | undefined =>
  options.as
    ? undefined
    : LIMIT_OPTIONS.find((name) => options[name] !== undefined)?.replace('allowDomain', 'allow-domain');

function parseRole(text: string): 'tenant' {
  if (text === 'tenant') return text;
  throw new InvalidArgumentError('The only supported role is `tenant`.');
}

export function limitsFromCheckOptions({
  allowDomain,
  submodules,
  ports,
  cpus,
  memory,
}: CheckAsOptions): TenantLimits {
  return {
    domains: allowDomain ?? ['*'],
    repositories: submodules ?? ['**'],
    nodes: [],
    ports: ports ?? [1, 65_535],
    ...(cpus !== undefined && { cpus }),
    ...(memory !== undefined && { memory }),
  };
}
