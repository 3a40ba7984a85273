import { tmpdir } from 'node:os';
import type { Command } from 'commander';
import { normaliseRepo } from '../../app/identity.ts';
import { changeSettings, settingsOfReply } from '../../app/settings/change.ts';
import { appNameFrom } from '../../app/settings/name.ts';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { assertRepo, parseDefaultBranch, redactUrl } from '../../git/names.ts';
import { runCommand } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { pathExists } from '../../lib/files.ts';
import { assertCanConfirm } from '../operate.ts';
import { terminalPrompt } from '../prompt.ts';
import { type CliSession, withPeer } from '../session.ts';
import { deployWithSettings, requestUpPlan } from './deploy.ts';
import { variableChangesOfFlags } from './local-variables.ts';
import { comparableRepository } from './origin/local-origin.ts';
import { type ProjectSelection, selectProject } from './project-directory.ts';
import { askForSuggestedDomains } from './questions.ts';
import { routeAndPathChangesOf } from './request.ts';
import {
  confirmReplacement,
  currentRepository,
  findUpTarget,
  placementRequestOf,
  type UpTarget,
} from './target.ts';
import type { UpFlags } from './up-flags.ts';

const LS_REMOTE_TIMEOUT_MS = 20_000;

/** Whether an argument is a URL or `[USER@]HOST:PATH`, and not the name of a local directory. */
export async function isRepositoryUrl(argument: string): Promise<boolean> {
  return /^[^/]+:./.test(argument) && !(await pathExists(argument));
}

/** `covey up URL`. The nodes fetch the repository, so only their plan can validate the project. */
export async function upFromRepository(command: Command, repo: string, flags: UpFlags): Promise<void> {
  assertRepo(repo, { allowFile: true });
  const changes = routeAndPathChangesOf(flags);
  // A directory that only `--file` selects, such as `docker`, rarely names the app.
  const name = flags.name ?? appNameFrom(selectProject({ ...flags, file: [] }, undefined).path || repo);
  await withPeer(command, async (session) => {
    const { signal } = session;
    const history = flags.name === undefined ? { repo: normaliseRepo(repo), branch: flags.branch } : {};
    const target = await findUpTarget(session, { name, isExplicit: flags.name !== undefined }, history);
    const stored = target.existing?.stored;
    const current = stored && currentRepository(target);
    const isSameRepo = current !== undefined && isSameRepository(current.repo, repo);
    const branch = flags.branch ?? (isSameRepo ? current.branch : await findDefaultBranch(repo, signal));
    const project = selectProject(flags, isSameRepo ? stored?.project : undefined);
    const request = {
      ...changes,
      ...placementRequestOf(flags),
      app: target.name,
      source: { repo, branch },
      project,
      variables: await variableChangesOfFlags(flags, signal),
      update: flags.update ?? false,
      ...(flags.forceRecreate && { forceRecreate: true }),
      share: flags.share ?? [],
    };
    changeSettings(stored && settingsOfReply(stored), request); // validates the flags
    if (stored === undefined) return await deployNewApp(session, request, flags);
    const difference = describeDifference(target, { isSameRepo, project });
    if (difference && !(await confirmReplacement(session, { name: target.name, difference }, flags))) return;
    await deployWithSettings(session, request, { ...flags, stored });
  });
}

/** HTTPS and SSH use different ports, but two ports for HTTP are two servers. */
function isSameRepository(one: string, other: string): boolean {
  const [first, second] = [one, other].map((repo) => (URL.canParse(repo) ? new URL(repo) : undefined));
  const isOtherServer =
    first?.protocol.startsWith('http') && first.protocol === second?.protocol && first.port !== second.port;
  return !isOtherServer && comparableRepository(one) === comparableRepository(other);
}

function describeDifference(
  target: UpTarget,
  { isSameRepo, project }: { isSameRepo: boolean; project: ProjectSelection },
): string | undefined {
  const current = currentRepository(target);
  if (!isSameRepo)
    return `${target.name} runs ${current ? `the repository ${redactUrl(current.repo)}` : 'an uploaded directory'}.`;
  const path = target.existing?.stored.project?.path ?? '';
  return path === project.path ? undefined : `${target.name} runs the project in ./${path}.`;
}

/** Deploys a new app. Without `--domain`, it offers the domains that the compose file names. */
async function deployNewApp(session: CliSession, request: UpRequest, flags: UpFlags): Promise<void> {
  const { plan = false, yes = false } = flags;
  assertCanConfirm({ plan, yes });
  const planned = await requestUpPlan(session, {
    ...request,
    acceptDefaults: yes,
    noStart: flags.start === false,
    wait: flags.wait ?? false,
  });
  const suggested = planned?.plan.summary?.suggestedDomains ?? [];
  const addDomains = flags.domain === undefined ? await chooseDomains(suggested, session, yes) : [];
  if (addDomains.length === 0) await deployWithSettings(session, request, { ...flags, planned });
  else await deployWithSettings(session, { ...request, addDomains }, flags);
}

async function chooseDomains(suggested: string[], { signal }: CliSession, yes: boolean): Promise<string[]> {
  if (yes) return suggested;
  const prompt = terminalPrompt(signal);
  return prompt ? await askForSuggestedDomains(suggested, prompt) : [];
}

/** Asks the git server for its default branch, with the user's credentials. Errors: `invalid`. */
async function findDefaultBranch(repo: string, signal: AbortSignal): Promise<string> {
  const env = { ...loadFullEnvironment(), GIT_TERMINAL_PROMPT: '0' };
  const options = { env, signal, cwd: tmpdir(), timeoutMs: LS_REMOTE_TIMEOUT_MS, label: 'git ls-remote' };
  const message = `Cannot determine the default branch of ${redactUrl(repo)} from this machine.`;
  const hint = 'Check the URL, and specify the branch with `--branch NAME`.';
  const { stdout } = await runCommand('git', ['ls-remote', '--symref', '--', repo, 'HEAD'], options).catch(
    (thrown) => {
      const cause = asCoveyError(thrown);
      throw cause.code === 'cancelled' ? cause : new CoveyError('invalid', message, { cause, hint });
    },
  );
  const branch = parseDefaultBranch(stdout);
  if (branch === undefined) throw new CoveyError('invalid', message, { hint });
  return branch;
}
