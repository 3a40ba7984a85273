import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { plain, printJson } from '../output.ts';

/** As `consul kv export` writes it, and `consul kv import` reads it; values are base64. */
const exported = z.array(z.object({ key: z.string(), flags: z.number().default(0), value: z.string() }));

const example =
  'ssh root@node1 docker exec covey-consul consul kv export covey/certificates/ | covey ca renew --dir ~/covey-ca |\n' +
  '    ssh root@node1 docker exec -i covey-consul consul kv import -';

const help = `
Reads the output of \`consul kv export\` from standard input, and prints the
renewed certificates for \`consul kv import\`. After the import, each node loads
its new certificate within a minute.

Examples:
  covey ca renew --dir ~/covey-ca < certificates.json > renewed.json
  ${example}`;

/**
 * `covey ca renew`: a filter between `consul kv export` and `consul kv import`. So the key stays
 * where it is, and it works also when all certificates have ended.
 */
export function caRenew(): Command {
  return new Command('renew')
    .description('renew the certificates of all nodes')
    .option('--dir <dir>', 'read the CA from this directory', '.')
    .addHelpText('after', help)
    .action(async ({ dir }: { dir: string }) => {
      const { openRenewer } = await import('../../rpc/ca.ts');
      const renewer = await openRenewer(dir);
      const renewed: z.output<typeof exported> = [];
      const left: string[] = [];
      for (const entry of parse(await text(process.stdin))) {
        const node = entry.key.slice(entry.key.lastIndexOf('/') + 1);
        const before = Buffer.from(entry.value, 'base64').toString();
        const after = await renewer.renew(node, before, Number.POSITIVE_INFINITY);
        if (after === undefined) left.push(node);
        else renewed.push({ ...entry, value: Buffer.from(after).toString('base64') });
      }
      printJson(renewed);
      const names = renewed.map(({ key }) => key.slice(key.lastIndexOf('/') + 1));
      // Standard output is for Consul.
      say(names.length === 0 ? 'No certificates were renewed.' : `Renewed: ${names.join(', ')}.`);
      if (left.length > 0)
        say(
          `Not renewed, because their validity cannot be extended or another CA issued them: ${left.join(', ')}.`,
        );
    });
}

const say = (line: string) => process.stderr.write(`${plain(line)}\n`);

function parse(input: string): z.output<typeof exported> {
  let found: unknown;
  try {
    found = JSON.parse(input);
  } catch {
    found = undefined; // said below
  }
  const entries = exported.safeParse(found);
  if (entries.success && entries.data.length > 0) return entries.data;
  throw new CoveyError('invalid', 'Standard input contains no node certificates.', {
    hint: `Pipe the output of \`consul kv export\` into this command:\n  ${example}`,
  });
}
