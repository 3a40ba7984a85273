import { text } from 'node:stream/consumers';
import { Command, Option } from 'commander';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import type { IssueCertificateOptions } from '../../rpc/ca.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { collectRepeatedOption, isJson } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import type { JoinBundleOptions } from './bundle.ts';

// Imported on demand: the X.509 library takes as long to load as the rest of the CLI.
const importCaModule = () => import('../../rpc/ca.ts');

export function caCommand(): Command {
  const command = new Command('ca')
    .description("manage the cluster's CA and certificates")
    .addHelpText(
      'after',
      '\nExamples:\n  covey cluster ca init --dir ~/covey-ca\n  covey cluster ca issue alice --role operator --dir ~/covey-ca',
    );
  command
    .command('init')
    .description('create the CA: ca.pem for every node, and the private key ca.key')
    .option('--dir <dir>', 'write the files to this directory', '.')
    .option('--force', 'overwrite existing files')
    .addHelpText('after', '\nExample:\n  covey cluster ca init --dir ~/covey-ca')
    .action(async ({ dir, force }: { dir: string; force?: boolean }, subcommand: Command) => {
      const json = isJson(subcommand);
      const { initCa } = await importCaModule();
      const { cert, key } = await initCa({ dir, force: force ?? false });
      if (json) printJson({ cert, key });
      else
        print(
          `Wrote ${cert} and ${key}. Anyone who has the key can join the cluster, so do not store it on a node.`,
        );
    });
  command
    .command('issue')
    .description('issue a certificate for a node or an operator')
    .argument('<name>', 'Consul name of the node, or name of the operator')
    .option('--dir <dir>', 'read the CA from this directory', '.')
    .option('--out <dir>', 'write the files to this directory', '.')
    .option(
      '--san <name|ip>',
      'add a host name or IP address to the certificate (repeatable)',
      collectRepeatedOption,
    )
    .addOption(
      new Option('--role <role>', 'issue the certificate for a node (peer) or a person (operator)')
        .choices(['peer', 'operator'])
        .default('peer'),
    )
    .option('--force', 'overwrite existing files')
    .addHelpText(
      'after',
      '\nExamples:\n  covey cluster ca issue node1 --dir ~/covey-ca --out node1-tls --san 10.0.0.1' +
        '\n  covey cluster ca issue alice --role operator --dir ~/covey-ca --out ~/.covey',
    )
    .action(
      async (name: string, options: Omit<IssueCertificateOptions, 'name' | 'now'>, subcommand: Command) => {
        const json = isJson(subcommand);
        const { issueCertificate } = await importCaModule();
        const { cert, key } = await issueCertificate({ name, ...options });
        if (json) printJson({ cert, key });
        else print(`Wrote ${cert} and ${key}.`);
      },
    );
  command
    .command('bundle')
    .description("create a join bundle with a new node's certificate, keys and settings")
    .argument('<name>', 'name of the new node')
    .requiredOption('--address <ip>', 'set the IPv4 address at which the other nodes reach the new node')
    .requiredOption(
      '--like <file>',
      "read the cluster's settings from this copy of any node's /etc/covey/node.env",
    )
    .option('--dir <dir>', 'read the CA from this directory', '.')
    .option('--out <file>', 'write the bundle to this file (default: NAME.join)')
    .option('--force', 'overwrite existing files')
    .addHelpText(
      'after',
      '\nExample:\n  covey cluster ca bundle node4 --address 10.0.0.4 --like node1.env --dir ~/covey-ca',
    )
    .action(async (name: string, options: Omit<JoinBundleOptions, 'name'>, subcommand: Command) => {
      const json = isJson(subcommand);
      const { writeJoinBundle } = await import('./bundle.ts');
      const bundle = await writeJoinBundle({ ...options, name });
      if (json) printJson({ bundle });
      else
        print(
          `Wrote ${bundle}. Anyone who has this file can join the cluster. Copy it to ${name} and run \`node/install.sh --bundle FILE --start\` there.`,
        );
    });
  return command.addCommand(caRenewCommand()).addCommand(rootCommand());
}

function rootCommand(): Command {
  return new Command('root')
    .description("print the root certificate of the sites' internal certificates")
    .addHelpText('after', '\nExample:\n  covey cluster ca root > cluster-root.pem')
    .action(async (_: object, command: Command) => {
      await callAndPrint(command, clusterMethods.RootCertificate, {}, (root) => root.certificate.trimEnd());
    });
}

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
function caRenewCommand(): Command {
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
  const entries = readJson(input, kvExportSchema);
  if (entries?.length) return entries;
  throw new CoveyError('invalid', 'Standard input contains no node certificates.', {
    hint: `Pipe the output of \`consul kv export\` into this command:\n  ${example}`,
  });
}
