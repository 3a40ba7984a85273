import { Command, Option } from 'commander';
import type { IssueCertificateOptions } from '../../rpc/ca.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { collectRepeatedOption, isJson } from '../options.ts';
import { print, printJson } from '../output.ts';
import type { JoinBundleOptions } from './bundle.ts';
import { caRenewCommand } from './ca-renew.ts';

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
