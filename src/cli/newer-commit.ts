import type { App__Output as App } from '../generated/covey/v1/App.ts';
import type { DeployRequest } from '../generated/covey/v1/DeployRequest.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import { clusterMethods } from '../rpc/proto.ts';
import type { ConfirmationOptions } from './operate.ts';
import { printAdvice, sanitizeLine } from './output.ts';
import type { CliSession } from './session.ts';
import { withSlowSteps } from './show-progress.ts';

/** Scripts are never asked, so their moves deploy the newest commit. */
export const asksAboutCommits = (
  { yes, plan, sameCommit }: ConfirmationOptions & { sameCommit?: boolean | undefined },
  { json }: CliSession,
): boolean => process.stdin.isTTY && !json && !yes && !plan && !sameCommit;

export const hasGitSource = ({ source }: App): boolean => source !== 'upload';

/**
 * Plans a deploy without printing the plan. Returns a sentence about the commit that it would
 * deploy, or undefined if that is the running one.
 */
export async function describeNewerCommit(
  app: App,
  request: DeployRequest,
  { connection, signal, json }: CliSession,
): Promise<string | undefined> {
  let plan: Plan | undefined;
  const stream = connection.stream(clusterMethods.Deploy, { ...request, planOnly: true }, { signal });
  for await (const progress of withSlowSteps(stream, { json })) plan = progress.plan ?? plan;
  if (!plan?.commit || !plan.runningCommit) return unknownCommitText(app);
  if (plan.commit === plan.runningCommit) return undefined;
  const running = plan.runningCommit.slice(0, 10);
  const newest = plan.commit.slice(0, 10);
  return sanitizeLine(`${app.name} runs ${running}, but the branch ${branchOf(app)} is at ${newest}.`);
}

export const unknownCommitText = (app: App): string =>
  sanitizeLine(`The branch ${branchOf(app)} of ${app.name} may have a newer commit.`);

/** If an app has a source, which is "URL BRANCH", its own branch only identifies it. */
const branchOf = ({ source, branch }: App): string => source.split(' ').at(-1) || branch;

export const printCommitDeclined = (): unknown =>
  printAdvice('Nothing was moved. To move the running commit, add `--same-commit`.');
