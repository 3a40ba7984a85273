import { isOwnSecretName } from '../../src/lib/input-rules.ts';
import type { SourceDefaults } from '../../src/workflows/compose-source.ts';
import { domainArgument } from '../domains/addresses.ts';
import { labelOptions, NO_LABEL_CHOICES } from '../domains/label-options.ts';
import type { OperationCall } from '../operations/operation-call.ts';
import { parseDotenv } from '../variables/dotenv.ts';
import type { VariableEdit } from '../variables/edits.ts';
import { mergeEdits, variableChangesOf } from '../variables/edits.ts';
import { optionalFlag, withoutCredentials } from './command.ts';

export type SourceKind = 'compose' | 'git';

/** The value of `slave` for an app without a replica. No node can have this name. */
export const NO_SLAVE = ' ';

/** The fields of the form. covey chooses the value of an empty one. */
export const EMPTY_DRAFT = {
  compose: '',
  repo: '',
  branch: '',
  path: '',
  /** Undefined until the user edits the suggested name. */
  name: undefined as string | undefined,
  domain: '',
  upstream: '',
  labels: NO_LABEL_CHOICES,
  /** The variables that the source requires. */
  variables: [] as readonly VariableEdit[],
  /** Further variables, in the format of `.env`. */
  env: '',
  paths: {} as Readonly<Record<string, PathUse>>,
  /** The published ports that stay closed. */
  unpublish: [] as readonly number[],
  /** The ports that covey would close, and that the user has opened. */
  publish: [] as readonly number[],
  master: '',
  slave: '',
  failover: true,
  /** The name or repository that the user last submitted for analysis. */
  confirmed: '',
  /** The app whose deploy was started from this draft. */
  deployed: '',
};

export type AppDraft = typeof EMPTY_DRAFT;

export interface DraftProps {
  draft: AppDraft;
  set: (changes: Partial<AppDraft>) => void;
}

/** Returns the changes for a new compose file. Answers about its removed parts are dropped. */
export const composeChanges = ({ variables, paths }: AppDraft, compose: string): Partial<AppDraft> => ({
  compose,
  // The same number may now lead to another service.
  publish: [],
  variables: variables.filter(({ name }) => compose.split(/\W+/).includes(name)),
  paths: Object.fromEntries(Object.entries(paths).filter(([path]) => compose.includes(`${path}:`))),
});

export const defaultVariableEdit = (name: string): VariableEdit => ({
  name,
  action: isOwnSecretName(name) ? 'generate' : 'set',
  value: '',
});

/** Returns the call that creates the app, or undefined if the pasted variables are invalid. */
export function newAppCall(
  kind: SourceKind,
  draft: AppDraft,
  defaults: SourceDefaults,
): OperationCall | undefined {
  const pasted = parseDotenv(draft.env);
  if (pasted.error) return undefined;
  const answered = draft.variables.filter(({ action, value }) => action === 'generate' || value !== '');
  const variables = mergeEdits(answered, pasted.edits);
  const domain = domainArgument(draft.domain, draft.upstream);
  const parts = [
    sourceOptions(kind, draft),
    placementOptions(draft, defaults),
    pathOptions(draft.paths),
    labelOptions(draft.labels),
  ];
  return {
    method: 'Up',
    request: {
      app: defaults.name,
      createOnly: true,
      unpublish: draft.unpublish,
      publish: draft.publish,
      addDomains: domain ? [domain] : [],
      variables: variableChangesOf(variables),
      ...Object.assign({}, ...parts.map(({ fields }) => fields)),
    },
    command: [
      'up',
      ...parts.flatMap(({ flags }) => flags),
      ...['--name', defaults.name, ...optionalFlag('--domain', domain)],
      ...draft.unpublish.flatMap((port) => ['--unpublish', `${port}`]),
      ...draft.publish.flatMap((port) => ['--publish', `${port}`]),
      ...variables.flatMap(({ name, action }) => [action === 'generate' ? '--generate' : '--env', name]),
    ],
  };
}

function sourceOptions(kind: SourceKind, { compose, repo, branch, path }: AppDraft) {
  if (kind === 'compose') return { fields: { source: { compose } }, flags: [] };
  return {
    fields: { source: { repo, branch }, project: { path } },
    flags: [withoutCredentials(repo), ...optionalFlag('--branch', branch), ...optionalFlag('--path', path)],
  };
}

function placementOptions(draft: AppDraft, defaults: SourceDefaults) {
  const unlessChosen = (node: string) => ([draft.master, draft.slave].includes(node) ? '' : node);
  const noSlave = draft.slave === NO_SLAVE;
  const master = draft.master || unlessChosen(defaults.master);
  const slave = noSlave ? '' : draft.slave || unlessChosen(defaults.slave);
  return {
    fields: { master, slave, noSlave, failover: draft.failover ? '' : 'off' },
    flags: [
      ...optionalFlag('--master', master),
      ...(noSlave ? ['--no-replica'] : optionalFlag('--replica', slave)),
      ...(draft.failover ? [] : ['--no-failover']),
    ],
  };
}

const PATH_FLAGS = { data: '--data', cache: '--cache', host: '--host-path' };
export type PathUse = keyof typeof PATH_FLAGS;

const pathOptions = (paths: AppDraft['paths']) => ({
  fields: { paths: Object.entries(paths).map(([path, use]) => ({ path, use })) },
  flags: Object.entries(paths).flatMap(([path, use]) => [PATH_FLAGS[use], path]),
});
