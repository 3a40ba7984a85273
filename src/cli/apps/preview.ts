import { Command } from 'commander';
import { parseInterval } from '../../durations.ts';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { makeTryOut } from '../../ui/try-out.ts';
import { recorded } from '../ask.ts';
import { operate } from '../operate.ts';
import { APP } from '../options.ts';
import { plain, print, printJson, time } from '../output.ts';
import { type Session, withPeer } from '../session.ts';

const help = `
A copy of the app runs that branch, beside it: shop.example.com is there as cart.shop.example.com for the branch "cart". It gets
the app's data by covey migrate, follows the branch, and goes by itself with its data. Once more for the same branch changes how
long it stays.

Examples:
  covey try shop_master.ddb14 cart
  covey try shop_master.ddb14 feature/new-cart --name cart --for 2d`;

interface Options {
  name?: string;
  for: string;
  master?: string;
  /** False with --no-data. */
  data: boolean;
  wait?: boolean;
}

/** `covey try`: a deploy of the branch, the app's data, and then what is pushed. */
export function tryOut(): Command {
  return new Command('try')
    .description('try a branch: a copy of an app, under an address of its own, for some days')
    .argument('<app>', APP)
    .argument('<branch>', 'another branch of its repository')
    .option('--name <name>', 'what stands before the hosts of the app (default: made of the branch)')
    .option('--for <time>', 'how long it stays, such as 12h or 7d; off: until somebody destroys it', '7d')
    .option('--master <node>', "node that runs it (default: the app's slave, or its master if it has none)")
    .option('--no-data', 'begin with empty volumes')
    .option('--wait', "queue behind whoever holds the apps' locks")
    .addHelpText('after', help)
    .action(async (name: string, branch: string, options: Options, command: Command) => {
      const time = parseInterval(options.for);
      await withPeer(command, async (session) => {
        const app = await recorded(name, session);
        const before = (await appsNow(session)).find(
          (each) => each.repo === app.repo && each.branch === branch,
        );
        if ((options.master ?? before?.master ?? (app.slave || app.master)) === app.master)
          warnOfSharedNode(app, session);
        const wanted = {
          ...{ of: app, branch, label: options.name ?? '', until: time === 0 ? 0 : Date.now() + time },
          ...{ master: options.master, isNew: !before, data: options.data, wait: options.wait ?? false },
        };
        const { connection, signal } = session;
        const made = await makeTryOut(
          {
            deploy: async (request) =>
              (await operate(session, clusterMethods.Deploy, request)).outcome?.app ?? '',
            follow: (copy) => connection.call(clusterMethods.Follow, { app: copy }, { signal }),
            migrate: (request) => operate(session, clusterMethods.Migrate, request),
          },
          wanted,
        );
        await tell(made, session);
      });
    });
}

function warnOfSharedNode({ name, master }: App, { json }: Session): void {
  const warning = `The preview runs on ${master}, the node of ${name}, and shares its processors, memory and disk. Use --master to choose another node.`;
  if (json) printJson({ warning });
  else print(plain(`warning: ${warning}`));
}

const appsNow = async ({ connection, signal }: Session): Promise<App[]> =>
  (await connection.call(clusterMethods.Apps, {}, { signal })).apps;

/** Where it is, and until when. */
async function tell(name: string, session: Session): Promise<void> {
  const app = (await appsNow(session)).find((each) => each.name === name);
  if (session.json || !app) return;
  for (const url of app.urls) print(plain(url));
  const until = app.trial?.until;
  print(until ? `It goes by itself, with its data, at ${time(until)}.` : `covey destroy ${name} ends it.`);
}
