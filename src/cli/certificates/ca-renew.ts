import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { printJson, sanitizeLine } from '../output.ts';

/** The format of `consul kv export` and `consul kv import`. Values are in base64. */
const kvExportSchema = z.array(
  z.object({ key: z.string(), flags: z.number().default(0), value: z.string() }),
);

const example =
  'ssh root@node1 docker exec covey-consul consul kv export covey/certificates/ | covey cluster ca renew --dir ~/covey-ca |\n' +
  '    ssh root@node1 docker exec -i covey-consul consul kv import -';

const help = `
Reads the output of \`consul kv export\` from standard input, and prints the
renewed certificates for \`consul kv import\`. After the import, each node loads
its new certificate within a minute.

Examples:
  covey cluster ca renew --dir ~/covey-ca < certificates.json > renewed.json
  ${example}`;

/**
 * `covey cluster ca renew`: a filter between `consul kv export` and `consul kv import`. This way the CA key
 * never leaves the machine, and renewal works even after all certificates have expired.
 */
export function caRenewCommand(): Command {
  return new Command('renew')
    .description('renew the certificates of all nodes')
    .option('--dir <dir>', 'read the CA from this directory', '.')
    .addHelpText('after', help)
    .action(async ({ dir }: { dir: string }) => {
      const { openCertificateRenewer } = await import('../../rpc/ca.ts');
      const renewer = await openCertificateRenewer(dir);
      const renewed: z.output<typeof kvExportSchema> = [];
      const skipped: string[] = [];
      for (const entry of parseKvExport(await text(process.stdin))) {
        const node = entry.key.slice(entry.key.lastIndexOf('/') + 1);
        const before = Buffer.from(entry.value, 'base64').toString();
        const after = await renewer.renew(node, before, Number.POSITIVE_INFINITY);
        if (after === undefined) skipped.push(node);
        else renewed.push({ ...entry, value: Buffer.from(after).toString('base64') });
      }
      printJson(renewed);
      const names = renewed.map(({ key }) => key.slice(key.lastIndexOf('/') + 1));
      // Messages go to standard error, because standard output is piped into Consul.
      printNotice(names.length === 0 ? 'No certificates were renewed.' : `Renewed: ${names.join(', ')}.`);
      if (skipped.length > 0)
        printNotice(
          `Not renewed, because their validity cannot be extended or another CA issued them: ${skipped.join(', ')}.`,
        );
    });
}

const printNotice = (line: string) => process.stderr.write(`${sanitizeLine(line)}\n`);

function parseKvExport(input: string): z.output<typeof kvExportSchema> {
  let json: unknown;
  try {
    json = JSON.parse(input);
  } catch {
    json = undefined; // reported below
  }
  const entries = kvExportSchema.safeParse(json);
  if (entries.success && entries.data.length > 0) return entries.data;
  throw new CoveyError('invalid', 'Standard input contains no node certificates.', {
    hint: `Pipe the output of \`consul kv export\` into this command:\n  ${example}`,
  });
}
