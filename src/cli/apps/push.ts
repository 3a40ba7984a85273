import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { PushEnd__Output as PushEnd } from '../../generated/covey/v1/PushEnd.ts';
import type { PushInput } from '../../generated/covey/v1/PushInput.ts';
import type { PushStart } from '../../generated/covey/v1/PushStart.ts';
import type { PushThere__Output as PushThere } from '../../generated/covey/v1/PushThere.ts';
import { CoveyError } from '../../lib/errors.ts';
import { problemText } from '../../lib/problem.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { operateBy } from '../operate.ts';
import { WAIT } from '../options.ts';
import { plain, print, printJson } from '../output.ts';
import type { Session } from '../session.ts';
import { type Checkout, checkoutAt } from './checkout.ts';
import { ignoredFilesWarning } from './ignored-files.ts';

interface Options {
  master?: string;
  slave?: string;
  name?: string;
  branch?: string;
  force?: boolean;
  wait?: boolean;
}

/** So many files are named at most that are not deployed. */
const NAMED = 5;

const help = `
Sends the branch's commits to the cluster, which stores them, and deploys the
newest one. Uncommitted changes are not deployed. If you specify \`--master\`
without \`--slave\`, the app has no slave afterwards.

Examples:
  covey push --master node1 --slave node2
  covey push`;

/** `covey push`: the commits go to the cluster, and are deployed from there. */
export function push(): Command {
  return new Command('push')
    .description('deploy the local git repository, without a git server')
    .option(
      '--master <node>',
      'run the app on this node; required for a new app (default: its current master and slave)',
    )
    .option('--slave <node>', 'replicate the volumes to this node')
    .option(
      '--name <name>',
      "set the app's name (default: the name from the last push, or the repository's directory name)",
    )
    .option('--branch <name>', 'push this branch (default: the current branch)')
    .option('--force', 'overwrite previously pushed commits that the branch does not contain')
    .option('--wait', WAIT)
    .addHelpText('after', help)
    .action(async ({ name, branch, force = false, ...options }: Options, command: Command) => {
      await operateBy(
        command,
        clusterMethods.Deploy,
        async (session) => {
          const checkout = await checkoutAt(process.cwd(), { name, branch }, session.signal);
          if (checkout.subdirectory !== '') warn(subdirectoryWarning(checkout), session);
          if (checkout.ignored.length > 0) warn(problemText(ignoredFilesWarning(checkout.ignored)), session);
          tellUncommitted(checkout, session);
          const about = { repo: `covey:${checkout.name}`, branch: checkout.branch };
          const { master, slave } = options;
          const start = { ...about, commit: checkout.commit, force, master, slave };
          tellPushed(await send(checkout, start, session), session);
          await checkout.keepName();
          return { ...about, ...options, requestId: randomUUID() };
        },
        {},
      );
    });
}

/** Sends what the cluster lacks of the branch. */
async function send(
  checkout: Checkout,
  start: PushStart,
  { connection, signal }: Session,
): Promise<PushEnd & { bytes: number }> {
  const answered = Promise.withResolvers<PushThere | undefined>();
  let bytes = 0;
  async function* inputs(ended: AbortSignal): AsyncGenerator<PushInput, void> {
    ended.addEventListener('abort', () => answered.resolve(undefined), { once: true });
    yield { start };
    const there = await answered.promise;
    if (!there) return;
    const { commit, known } = there;
    if (commit !== '' && !start.force && !(await checkout.contains(commit))) throw notHere(commit, checkout);
    if (known && commit === checkout.commit) return;
    for await (const pack of checkout.pack(known && (await checkout.contains(commit)) ? commit : '')) {
      bytes += pack.length;
      yield { pack };
    }
  }
  let end: PushEnd | undefined;
  for await (const answer of connection.exchange(clusterMethods.Push, inputs, { signal })) {
    if (answer.there) answered.resolve(answer.there);
    if (answer.end) end = answer.end;
  }
  if (end) return { ...end, bytes };
  throw new CoveyError('unavailable', 'The peer did not confirm that it received the commits.', {
    hint: 'Run `covey push` again. It sends only the missing commits.',
  });
}

const notHere = (commit: string, { name, branch }: Checkout) =>
  new CoveyError(
    'refused',
    `Cannot push ${name}: the cluster has commit ${commit}, which the local branch ${branch} does not contain.`,
    {
      hint: 'Merge that commit first, or overwrite it with `--force`. If this is a different app, choose another name with `--name NAME`.',
    },
  );

function subdirectoryWarning({ top, subdirectory, composeFiles }: Checkout): string {
  const source = composeFiles.length > 0 ? `with ${composeFiles.join(' and ')}` : 'which has no compose file';
  return `covey deploys the root of the repository, ${top}, ${source}, not the subdirectory ${subdirectory}. To deploy a compose file from the subdirectory, list it under \`include\` in a compose.yaml in the root.`;
}

function tellUncommitted({ uncommitted }: Checkout, session: Session): void {
  if (uncommitted.length === 0) return;
  const more = uncommitted.length > NAMED ? ` and ${uncommitted.length - NAMED} more` : '';
  warn(`Uncommitted changes are not deployed: ${uncommitted.slice(0, NAMED).join(', ')}${more}`, session);
}

function tellPushed({ app, nodes, lacking, bytes }: PushEnd & { bytes: number }, session: Session): void {
  if (session.json) printJson({ pushed: { app, nodes, lacking, bytes } });
  else print(`Pushed ${(bytes / 1_000).toFixed(0)} kB. The commits are stored on ${nodes.join(', ')}.`);
  if (lacking.length > 0) warn(`${lacking.join(', ')} will fetch the commits later.`, session);
}

function warn(warning: string, { json }: Session): void {
  if (json) printJson({ warning });
  else print(`warning: ${plain(warning)}`);
}
