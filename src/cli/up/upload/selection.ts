import { UPLOAD_MANIFEST_FILE } from '../../../app/settings/upload-manifest.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { type IgnoreRule, isIgnoredBy, type PathPattern, parseGitignore } from '../../../lib/ignore-rules.ts';
import { type BytePath, childPath, displayPath, isWithin, lastSegment, pathSegments } from './byte-path.ts';
import type { LocalGitState } from './git-state.ts';
import { buildSourcesOf, type ProjectNeeds } from './project-needs.ts';
import { readSourceText } from './read-source.ts';

const rulesOf = (...lines: string[]): IgnoreRule[] => parseGitignore(lines.join('\n'));

const ENV_FILE_RULES = rulesOf(
  '.env',
  '.env.*',
  '*.env',
  '.envrc',
  '!*example*',
  '!*sample*',
  '!*template*',
  '!*.dist',
);

/** These paths are treated as ignored unless a `.gitignore` has a rule for them. */
const DEFAULT_RULES = [...ENV_FILE_RULES, ...rulesOf('node_modules/', '.venv/', '__pycache__/', '.DS_Store')];

/** Ignored paths that only work on the machine that made them. */
const MACHINE_RULES = rulesOf(
  '.venv/',
  'venv/',
  '__pycache__/',
  '.DS_Store',
  '.idea/',
  '.vscode/',
  '.direnv/',
);

/** Ignored paths that `COPY . .` or a mount of the root would only pick up by accident. */
const STRAY_RULES = [
  ...ENV_FILE_RULES,
  ...rulesOf('*.pem', '*.key', '*.p12', 'id_rsa*', 'id_ed25519*', '*secret*', '*credentials*'),
  ...rulesOf('*.sql', '*.sql.*', '*.dump', '*.bak', '*.log'),
];

export const isEnvFileName = (path: BytePath): boolean => isIgnoredBy(ENV_FILE_RULES, path, false) === true;

/** The state of a selected path, which the content of a directory inherits. */
export interface SelectionScope {
  /** The `.gitignore` files that apply, innermost first, by their directories in the repository. */
  gitignores: readonly { directory: BytePath; rules: readonly IgnoreRule[] }[];
  /** A `.gitignore` or a default rule matches the path or an ancestor. */
  isIgnored: boolean;
  /** An exception in `.coveyignore` matches the path or an ancestor. */
  isForced: boolean;
  isData: boolean;
}

/** The paths that were left out although the project may need them, by the cause. */
export interface LeftOutPaths {
  ignored: BytePath[];
  coveyignored: BytePath[];
  gitInData: BytePath[];
}

export interface UploadSelector {
  rootScope: SelectionScope;
  /** Adds the `.gitignore` of a directory to its scope. */
  withGitignore(scope: SelectionScope, directory: BytePath): Promise<SelectionScope>;
  /** Returns the scope of a path in a selected directory, or undefined if it is left out. */
  select(parent: SelectionScope, path: BytePath, isDirectory: boolean): SelectionScope | undefined;
  /** Whether the project refers to this path. */
  isNamed(path: BytePath): boolean;
  leftOut: LeftOutPaths;
}

/**
 * Decides which paths are uploaded. The first rule that applies wins:
 * 1. `.git` and the omitted paths are left out.
 * 2. `.coveyignore` leaves out a path, or includes it with `!`.
 * 3. Data, the paths that git tracks, and the paths that the project refers to are included.
 * 4. An ignored path is included only if a mount or a build needs it.
 */
export async function createUploadSelector(
  root: string,
  needs: ProjectNeeds,
  { tracked, prefix }: LocalGitState,
): Promise<UploadSelector> {
  const coveyignore = parseGitignore((await readSourceText(root, '.coveyignore')) ?? '');
  const leftOut: LeftOutPaths = { ignored: [], coveyignored: [], gitInData: [] };
  const inRepository = (path: BytePath) => (path === '' ? prefix : childPath(prefix, path));
  const leadsToNamed = (path: BytePath) => needs.named.some((named) => isWithin(named, path));

  function isGitignored({ gitignores }: SelectionScope, path: BytePath, isDirectory: boolean): boolean {
    for (const { directory, rules } of gitignores) {
      const relative = inRepository(path).slice(directory === '' ? 0 : directory.length + 1);
      const isIgnored = isIgnoredBy(rules, relative, isDirectory);
      if (isIgnored !== undefined) return isIgnored;
    }
    return isIgnoredBy(DEFAULT_RULES, path, isDirectory) ?? false;
  }

  function select(parent: SelectionScope, path: BytePath, isDirectory: boolean): SelectionScope | undefined {
    if (path === UPLOAD_MANIFEST_FILE || needs.omit.includes(path)) return undefined;
    if (lastSegment(path) === '.git') {
      if (parent.isData) leftOut.gitInData.push(path);
      return undefined;
    }
    const isCoveyignored = isIgnoredBy(coveyignore, path, isDirectory);
    if (isCoveyignored) {
      const defining = needs.defining.find((file) => isWithin(file, path));
      if (defining !== undefined) throw ignoredDefinitionError(defining);
      if (leadsToNamed(path)) leftOut.coveyignored.push(path);
      return undefined;
    }
    const isData = parent.isData || needs.data.includes(path);
    const isForced = parent.isForced || isCoveyignored === false;
    const isIgnored = !isData && !isForced && (parent.isIgnored || isGitignored(parent, path, isDirectory));
    const scope = { gitignores: parent.gitignores, isIgnored, isForced, isData };
    if (!isIgnored || tracked.has(path) || leadsToNamed(path)) return scope;
    const need = needOfIgnored(needs, path, { isDirectory, isInIgnored: parent.isIgnored });
    if (need === 'doubtful') leftOut.ignored.push(path);
    return need === 'needed' ? scope : undefined;
  }

  return {
    rootScope: {
      gitignores: await readOuterGitignores(root, prefix),
      isIgnored: false,
      isForced: false,
      isData: needs.data.includes(''),
    },
    withGitignore: async (scope, directory) => {
      if (scope.isData || scope.isIgnored) return scope;
      const rules = parseGitignore((await readSourceText(root, childPath(directory, '.gitignore'))) ?? '');
      return { ...scope, gitignores: [{ directory: inRepository(directory), rules }, ...scope.gitignores] };
    },
    select,
    isNamed: (path) => needs.named.includes(path),
    leftOut,
  };
}

/** Reads the `.gitignore` files between the root of the repository and the uploaded directory. */
async function readOuterGitignores(root: string, prefix: BytePath): Promise<SelectionScope['gitignores']> {
  const segments = pathSegments(prefix);
  return await Promise.all(
    segments.map(async (_, index) => ({
      directory: segments.slice(0, -index - 1).join('/'),
      rules: parseGitignore((await readSourceText(root, `${'../'.repeat(index + 1)}.gitignore`)) ?? ''),
    })),
  );
}

/** `doubtful` means that a container or a build would see the path locally, but hardly needs it. */
function needOfIgnored(
  needs: ProjectNeeds,
  path: BytePath,
  { isDirectory, isInIgnored }: { isDirectory: boolean; isInIgnored: boolean },
): 'needed' | 'doubtful' | 'unused' {
  const sources = buildSourcesOf(needs, path, isDirectory);
  const mounts = needs.mounted.filter((directory) => isWithin(path, directory));
  if (sources.some((source) => spellsOut(source, lastSegment(path)))) return 'needed';
  if (!isInIgnored && isIgnoredBy(MACHINE_RULES, path, isDirectory)) return 'unused';
  // A build installs its own dependencies. A container that mounts them may not.
  const copying = !isInIgnored && lastSegment(path) === 'node_modules' ? [] : sources;
  if (mounts.length === 0 && copying.length === 0) return 'unused';
  const isSpecific =
    mounts.some((directory) => directory !== '') || copying.some((source) => source.length > 0);
  // Names inside an ignored directory, such as vendor/aws/credentials.php, are not the user's.
  return isSpecific || isInIgnored || !isIgnoredBy(STRAY_RULES, path, isDirectory) ? 'needed' : 'doubtful';
}

/** Whether a source of a Dockerfile has a segment that matches this name, other than `*`. */
const spellsOut = (source: PathPattern, name: BytePath): boolean =>
  source.some((matcher) => matcher !== '**' && matcher.test(name) && !matcher.test(''));

const ignoredDefinitionError = (file: BytePath): CoveyError =>
  new CoveyError(
    'invalid',
    `.coveyignore leaves out ${displayPath(file)}, which \`docker compose\` reads as a part of the project.`,
    {
      hint: 'Remove it from .coveyignore. To deploy without an override file, name the other files with `--file`.',
    },
  );
