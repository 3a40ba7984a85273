import type { CoveyExtension } from '../../app/settings/extension.ts';
import { assertNewAppName } from '../../app/settings/name.ts';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import { matchName } from '../names/match.ts';
import { listApps, loadAppSettings } from '../names/resolve.ts';
import { switchOf } from '../options.ts';
import { askYesOrNo, terminalPrompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';
import { printNote } from './deploy.ts';
import type { UpFlags } from './up-flags.ts';

/** The app that `covey up` creates or changes. */
export interface UpTarget {
  /** The app's full name. */
  name: string;
  /** Absent for a new app. */
  existing?: { app: App; stored: SettingsReply };
}

/** What is known about the apps that `covey app push` or `covey app deploy` created from a source. */
export interface SourceHistory {
  /** The repository of those apps, such as `covey:shop`. */
  repo?: string | undefined;
  branch?: string | undefined;
}

type ListedApp = Pick<App, 'name' | 'repo' | 'branch' | 'trial'>;

/** Returns the apps that a name or a source may refer to, or only the best match. */
export function candidateApps<Listed extends ListedApp>(
  name: string,
  { repo, branch }: SourceHistory,
  apps: readonly Listed[],
): Listed[] {
  const exact = apps.filter((app) => app.name === name);
  if (exact.length > 0) return exact;
  // The short name of an older app may have dots and underscores, which a new name cannot have.
  const named = matchName(name, apps);
  const hasName = (app: Listed) =>
    named.includes(app.name) ||
    app.name.replace(/[^a-z0-9]+/g, '-').startsWith(`${name}-${slug(app.branch)}-`);
  const related = apps.filter((app) => !app.trial && (hasName(app) || app.repo === repo));
  const onBranch = related.filter((app) => app.branch === branch);
  return onBranch.length === 1 ? onBranch : related;
}

const slug = (text: string): string => text.toLowerCase().replace(/[^a-z0-9]+/g, '-');

/** Returns the apps that `name` referred to before they were renamed, unless an app has it now. */
function appsRenamedFrom<Listed extends ListedApp & Pick<App, 'formerNames'>>(
  name: string,
  apps: readonly Listed[],
): Listed[] {
  if (apps.some((app) => app.name === name)) return [];
  return apps.filter((app) => {
    const before = app.formerNames.map((formerName) => ({ ...app, name: formerName }));
    return candidateApps(name, {}, before).length > 0;
  });
}

/**
 * Returns the app to deploy. It never returns a new app if a renamed app or an app without settings
 * may be meant, because the new one would start without that app's data.
 * @param isExplicit whether the user has passed the name with `--name`
 * @throws CoveyError `conflict`, or `invalid` if the name is not valid for a new app
 */
export async function findUpTarget(
  session: CliSession,
  { name, isExplicit }: { name: string; isExplicit: boolean },
  history: SourceHistory,
): Promise<UpTarget> {
  const apps = await listApps(session);
  const [app, ...others] = candidateApps(name, history, apps);
  const renamed = appsRenamedFrom(name, apps).map((each) => each.name);
  if (renamed.length > 0 && !renamed.includes(app?.name ?? '')) {
    const reason = `${name} has been renamed to ${renamed.join(', ')}.`;
    if (!isExplicit)
      throw new CoveyError('conflict', `${reason} A new app named ${name} would start without its data.`, {
        hint: `To deploy the renamed app, pass \`--name ${renamed[0]}\`, or set \`name\` under \`x-covey\` in the compose file. For a separate app, pass \`--name ${name}\`.`,
      });
    if (app === undefined)
      printNote(session, `${reason} This deploy creates a separate app without its data.`);
  }
  if (app === undefined) {
    assertNewAppName(name);
    return { name };
  }
  if (others.length > 0) {
    const names = [app, ...others].map((each) => `\`${each.name}\``).join(', ');
    throw new CoveyError('conflict', `Several existing apps match the name ${name}: ${names}.`, {
      hint: 'Choose one with `--name`, after converting it with `covey app adopt NAME`. For a new app, choose another name.',
    });
  }
  const stored = await loadAppSettings(app.name, session);
  if (stored.hasSettings) return { name: app.name, existing: { app, stored } };
  throw new CoveyError(
    'conflict',
    `This project seems to run already as ${app.name}, which \`covey app push\` or \`covey app deploy\` created. A new app would start without its data.`,
    {
      hint: `Run \`covey app adopt ${app.name}\` to convert it with its data, then \`covey up\` again. For a separate app, choose another name with \`--name\`.`,
    },
  );
}

/**
 * Asks before a source replaces that of an app which may be unrelated. Returns false if the user
 * declines. `--yes` is enough only together with `--name`, because the default answer is no.
 * @param difference a sentence about how the app differs from the new source
 * @throws CoveyError `conflict` if the question cannot be asked
 */
export async function confirmReplacement(
  session: CliSession,
  { name, difference }: { name: string; difference: string },
  flags: UpFlags,
): Promise<boolean> {
  if (flags.plan || (flags.yes && flags.name !== undefined)) {
    printNote(session, await session.shorten(`${difference} This deploy replaces its code.`));
    return true;
  }
  const prompt = flags.yes ? undefined : terminalPrompt(session.signal);
  if (prompt === undefined)
    throw new CoveyError(
      'conflict',
      `The app ${name} already exists and may be another project. ${difference}`,
      {
        hint: `For a new app, choose another name with \`--name\`. If this is the same project, or is meant to replace it and run on its data, pass \`--name ${name} --yes\`.`,
      },
    );
  if (
    await askYesOrNo(
      prompt,
      await session.shorten(`${difference}\nReplace the code of ${name}, and run it on that app's data?`),
      false,
    )
  )
    return true;
  printNote(session, 'Nothing was deployed. For a new app, choose another name with `--name`.');
  return false;
}

/** Returns the placement fields of a request. `declared` applies if no flag replaces them. */
export function placementRequestOf(
  { master, slave, failover, durable }: Pick<UpFlags, 'master' | 'slave' | 'failover' | 'durable'>,
  declared: Pick<CoveyExtension, 'master' | 'replica' | 'slave'> = {},
): Pick<UpRequest, 'master' | 'slave' | 'noSlave' | 'failover' | 'durable'> {
  const unlessUsed = <Node>(node: Node) => (node === master || node === slave ? undefined : node);
  const replica = slave ?? unlessUsed(declared.replica ?? declared.slave) ?? '';
  return {
    master: master ?? unlessUsed(declared.master) ?? '',
    slave: replica || '',
    noSlave: replica === false,
    failover: switchOf(failover),
    durable: switchOf(durable),
  };
}

/** Returns the repository that an app's code comes from, or undefined if it is an upload. */
export function currentRepository({ existing }: UpTarget): { repo: string; branch: string } | undefined {
  if (existing?.stored.source?.upload) return undefined;
  return existing?.stored.source?.repo ? existing.stored.source : existing?.app;
}
