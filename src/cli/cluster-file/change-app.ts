// Makes the calls that bring one app in line with a cluster file.
import { randomUUID } from 'node:crypto';
import { changesOf } from '../../app/description/apply.ts';
import { parseLink } from '../../app/description/link-row.ts';
import { HIDDEN } from '../../app/description/row.ts';
import type { Description } from '../../app/description/table.ts';
import { identify, namedAppSource } from '../../app/identity.ts';
import type { Progress__Output as Progress } from '../../generated/covey/v1/Progress.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { CATALOG_PREFIX } from '../../lib/catalog.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { problemText } from '../../lib/problem.ts';
import type { SettingChange } from '../../lib/setting-changes.ts';
import { readProgressWarning, readWarnings } from '../../lib/warnings.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { CliSession } from '../session.ts';
import type { Consent } from './difference.ts';
import type { DirectorySource } from './directory-source.ts';
import { splitForTenant } from './owned-app.ts';
import type { ClusterFile } from './read-file.ts';
import type { AppSpec } from './schema.ts';

export interface ApplyContext {
  session: CliSession;
  file: ClusterFile;
  given: readonly Consent[];
  /** The apps that this command has created. */
  created: Set<string>;
  /** Runs `work` with a connection that has a token. */
  withToken<T>(token: string, work: (session: CliSession) => Promise<T>): Promise<T>;
}

export interface AppChange {
  name: string;
  spec: AppSpec;
  isNew: boolean;
  /** The settings that differ. */
  settings: Description;
  hasOtherSource: boolean;
  directory: DirectorySource | undefined;
  secrets: Record<string, Buffer>;
  secretChange: SettingChange;
  /** The closed ports that the file opens. */
  opens: string[];
}

/** The token with which a tenant's app is created is removed afterwards, or else expires. */
const OWNER_TOKEN_SECONDS = 2 * 3_600;

/** Returns the warnings. */
export async function changeApp(context: ApplyContext, change: AppChange): Promise<string[]> {
  const { connection, signal } = context.session;
  const { owner } = change.spec;
  if (
    !change.isNew ||
    !owner ||
    (await connection.call(clusterMethods.WhoAmI, {}, { signal })).name === owner
  )
    return await changeAs(context.session, context, change);
  const settings = await withExistingTargets(context.session, context, change.settings);
  const { byTenant, byOperator } = splitForTenant(
    settings,
    (target) => context.file.spec.apps?.[target]?.owner === owner,
  );
  const warnings = await createAsOwner(context, { ...change, settings: byTenant }, owner);
  if (Object.keys(byOperator).length === 0) return warnings;
  // The rules of a new app need no consent.
  const consenting: ApplyContext = { ...context, given: [...context.given, '--allow-access'] };
  const rest = { ...change, isNew: false, hasOtherSource: false, settings: byOperator };
  return [...warnings, ...(await deploy(context.session, consenting, rest))];
}

async function createAsOwner(context: ApplyContext, change: AppChange, owner: string): Promise<string[]> {
  const { connection, signal } = context.session;
  const request = {
    user: owner,
    note: `creates ${change.name} from a cluster file`,
    seconds: OWNER_TOKEN_SECONDS,
  };
  const { token, text } = await connection.call(clusterMethods.MakeToken, request, { signal });
  try {
    return await context.withToken(text, (session) => changeAs(session, context, change));
  } finally {
    await connection.call(clusterMethods.RemoveToken, { id: token?.id ?? '' });
  }
}

async function changeAs(session: CliSession, context: ApplyContext, change: AppChange): Promise<string[]> {
  const { connection, signal } = session;
  const { name: app, spec, isNew, hasOtherSource, secrets, secretChange } = change;
  const repository = spec.plain
    ? { repo: spec.source ?? '', branch: spec.branch ?? '' }
    : namedAppSource(app);
  if (spec.plain && isNew) assertDerivedName(app, repository);
  for (const name of [...secretChange.added, ...secretChange.changed]) {
    const owner = isNew ? repository : { app };
    await connection.call(
      clusterMethods.SetSecret,
      { ...owner, name, value: secrets[name] ?? '' },
      { signal },
    );
  }
  const settings = isNew ? await withExistingTargets(session, context, change.settings) : change.settings;
  const needsDeploy = hasOtherSource || Object.keys(settings).length > 0;
  const warnings = needsDeploy ? await deploy(session, context, { ...change, settings }) : [];
  if (isNew) context.created.add(app);
  for (const name of secretChange.removed)
    await connection.call(clusterMethods.RemoveSecret, { app, name }, { signal });
  // Running containers have the earlier values.
  const { app: state } =
    secretChange.changed.length > 0 ? await connection.call(clusterMethods.App, { app }, { signal }) : {};
  if (state && !state.stopped)
    warnings.push(
      ...(await finish(connection.stream(clusterMethods.Restart, { app, wait: true }, { signal }))),
    );
  return warnings;
}

function assertDerivedName(app: string, { repo, branch }: { repo: string; branch: string }): void {
  const { name } = identify(repo, branch);
  if (name !== app)
    throw new CoveyError('invalid', `An app with \`plain\` and this source has the name ${name}.`);
}

/** Of two new apps that link to each other, the first gets its link in the next round. */
async function withExistingTargets(
  { connection, signal }: CliSession,
  { file }: ApplyContext,
  settings: Description,
) {
  if (!settings.links) return settings;
  const { apps } = await connection.call(clusterMethods.Describe, {}, { signal });
  const isPending = (target: string) => file.spec.apps?.[target] && !apps.some(({ app }) => app === target);
  return { ...settings, links: settings.links.filter((link) => !isPending(parseLink(link).target)) };
}

async function deploy(session: CliSession, context: ApplyContext, change: AppChange): Promise<string[]> {
  const allowsLoss = context.given.includes('--allow-data-loss');
  const call = await (change.spec.plain ? plainCallOf : upCallOf)(session, context, change);
  // A refusal names at most ten entrances.
  for (let open = change.opens; ;) {
    try {
      return await finish(call({ open, wait: true, discardWrites: allowsLoss, requestId: randomUUID() }));
    } catch (thrown) {
      const error = asCoveyError(thrown);
      const further = (error.subjects ?? []).filter((each) => !open.includes(each));
      const isWidening = error.reason === 'access-widened' && further.length > 0;
      if (isWidening && context.given.includes('--allow-access')) open = [...open, ...further];
      else if (isWidening) throw withConsentHint(error, '--allow-access');
      else if (error.reason === 'data-risk' || error.reason === 'unprotected-writes')
        throw withConsentHint(error, '--allow-data-loss');
      else throw error;
    }
  }
}

const withConsentHint = (cause: CoveyError, flag: Consent): CoveyError =>
  new CoveyError(cause.code, cause.message, {
    cause,
    hint: `The app was not changed. To change it anyway, add \`${flag}\`.`,
  });

type DeployCall = (
  fields: Pick<UpRequest, 'open' | 'wait' | 'discardWrites' | 'requestId'>,
) => AsyncIterable<Progress>;

async function upCallOf(session: CliSession, context: ApplyContext, change: AppChange): Promise<DeployCall> {
  const { name: app, isNew, settings } = change;
  const base = {
    app,
    settings: JSON.stringify(settings),
    createOnly: isNew,
    refuseDataRisks: !isNew && !context.given.includes('--allow-data-loss'),
  };
  // Another project or other data paths select other files for the upload.
  const selectsFiles =
    change.directory && ['path', 'files', 'profiles', 'data', 'release-paths'].some((key) => key in settings);
  const request =
    change.hasOtherSource || selectsFiles ? await withSource(session, context, change, base) : base;
  return ({ open = [], ...fields }) =>
    session.connection.stream(
      clusterMethods.Up,
      { ...request, ...fields, open: [...(Object(request).open ?? []), ...open] },
      { signal: session.signal },
    );
}

async function withSource(
  session: CliSession,
  { given }: ApplyContext,
  { name, spec, isNew, directory, settings }: AppChange,
  request: UpRequest,
): Promise<UpRequest> {
  const source = spec.source ?? '';
  if (directory) return { ...(await directory.upload(session)), ...request };
  if (source.includes(HIDDEN)) throw new CoveyError('invalid', 'The credentials in `source` are not set.');
  if (!source.startsWith(CATALOG_PREFIX))
    return { ...request, source: { repo: source, branch: spec.branch ?? '' } };
  const { uploadTemplate } = await import('./template-source.ts');
  const allowsAccess = given.includes('--allow-access');
  return await uploadTemplate(session, request, {
    name,
    source,
    isNew,
    allowsAccess,
    variables: settings.variables,
  });
}

/** The name of an app without settings is derived from its source, and only `Deploy` moves it. */
async function plainCallOf(
  session: CliSession,
  context: ApplyContext,
  change: AppChange,
): Promise<DeployCall> {
  const { connection, signal } = session;
  const { name, spec, isNew, hasOtherSource, settings } = change;
  if (hasOtherSource && !isNew)
    throw new CoveyError('refused', `${name} runs another repository or branch.`, {
      hint: `Change it with \`covey app source ${name} URL\`.`,
    });
  if (!isNew && !('master' in settings)) return await upCallOf(session, context, change);
  const { app } = isNew ? {} : await connection.call(clusterMethods.App, { app: name }, { signal });
  const request = {
    repo: app?.repo ?? spec.source ?? '',
    branch: app?.branch ?? spec.branch ?? '',
    master: spec.master ?? app?.master ?? '',
    slave: spec.replica === false ? '' : (spec.replica ?? app?.slave ?? ''),
    noSlave: spec.replica === false,
    sameCommit: !isNew,
    settings: JSON.stringify(changesOf(settings, 'app')),
  };
  return (fields) => connection.stream(clusterMethods.Deploy, { ...request, ...fields }, { signal });
}

export async function destroyApp(
  { session: { connection, signal } }: ApplyContext,
  name: string,
): Promise<string[]> {
  const { app } = await connection.call(clusterMethods.App, { app: name }, { signal });
  const request = { repo: app?.repo ?? '', branch: app?.branch ?? '', wait: true };
  return await finish(connection.stream(clusterMethods.Destroy, request, { signal }));
}

/** Waits for the end of an operation, and returns its warnings. */
async function finish(stream: AsyncIterable<Progress>): Promise<string[]> {
  const warnings = new Set<string>();
  for await (const progress of stream)
    for (const warning of [readProgressWarning(progress) ?? [], readWarnings(progress.plan ?? {})].flat())
      warnings.add(problemText(warning));
  return [...warnings];
}
