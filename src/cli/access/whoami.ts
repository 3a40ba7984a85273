import { Command } from 'commander';
import type { WhoAmIReply__Output as WhoAmIReply } from '../../generated/covey/v1/WhoAmIReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatTitledList, sanitizeLine } from '../output.ts';
import { alignLabeledRows, limitRows } from './limits.ts';
import { siteRows } from './sites.ts';

export function whoamiCommand(): Command {
  return new Command('whoami')
    .description('show your user name, role and limits')
    .addHelpText('after', '\nExample:\n  covey user whoami')
    .action(async (_: object, command: Command) => {
      await callAndPrint(command, clusterMethods.WhoAmI, {}, whoAmIText);
    });
}

function whoAmIText({ name, role, token, limits, apps, use, deployApp, sites, email }: WhoAmIReply): string {
  const limit = deployApp ? `, which can only deploy ${deployApp}` : '';
  const tokenNote = token === '' ? '' : `, authenticated with token ${token}${limit}`;
  const title = sanitizeLine(
    role === 'peer' ? `${name}: node, with full access` : `${name}: ${role}${tokenNote}`,
  );
  const rows = limits ? limitRows(limits, apps, use) : [];
  return formatTitledList(title, alignLabeledRows([...rows, ...siteRows({ sites, email })]));
}
