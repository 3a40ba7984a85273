import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { DEFINING_FILES_KEY } from '../../../app/definition/defining-files.ts';
import { renameVariables } from '../../../app/definition/interpolation.ts';
import { escapeText, mapModelStrings } from '../../../app/definition/model-text.ts';
import { applySettings } from '../../../app/settings/apply.ts';
import { DOMAIN_VARIABLE, domainVariableOf } from '../../../app/settings/domain.ts';
import type { ReleaseSettings } from '../../../app/settings/settings.ts';
import { appSummarySchema, SUMMARY_KEY } from '../../../app/settings/summary.ts';
import { type AppVariable, variablesOfFile } from '../../../app/settings/variables.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { INTERNAL_VARIABLE_PREFIX } from '../../../lib/input-rules.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { loadComposeModel } from '../load-model.ts';
import { ENV_FILE, envFileStamp } from '../release-files.ts';
import { loadOnce } from '../source-cache.ts';
import { withoutUnavailableBuilds } from '../unavailable-builds.ts';
import {
  type DockerCall,
  formatInterpolationFile,
  harmlessNameOf,
  homeDirectoryOf,
  runComposeConfig,
} from './config-command.ts';
import { type ComposedEnvFile, composeEnvFile, formatEnvFile, isPlainValue } from './env-texts.ts';
import { fillSources } from './fill-sources.ts';
import { parseEnvText, readEnvText } from './parse-env.ts';
import { createValueRedactor } from './redact.ts';
import { type ProjectScan, scanProject } from './scan.ts';
import { withScratchDirectory } from './scratch.ts';
import { missingServiceFindings, withServiceVariables } from './service-environment.ts';
import { findSourceDifferences } from './source-differences.ts';
import { collectMountFacts, missingFileProblems } from './source-facts.ts';
import { findUnusedVariables } from './unused-variables.ts';
import {
  findExampleEnvFile,
  isStandInPort,
  type LoadFindings,
  missingVariableAdvice,
  standInValues,
  variableFindings,
} from './variable-findings.ts';
import { createSourceView } from './view.ts';

export interface SettingsSource {
  root: string;
  project: string;
  driver: string;
  release: ReleaseSettings;
  variables: readonly AppVariable[];
  /** The source is the user's directory, which still contains the env files of `variables`. */
  isLocal: boolean;
  call: DockerCall;
}

/** A source whose files have been read, and that can be loaded with any profiles. */
export interface OpenedProject {
  scan: ProjectScan;
  envFiles: ReadonlyMap<string, ComposedEnvFile>;
  /**
   * Returns the model with the settings applied, and with `$` escaped. The services that run have
   * no `profiles`. Runs compose once. Errors: as `Compose`.
   * @param otherProfiles further profiles to load, whose services keep their `profiles`
   */
  load(otherProfiles?: readonly string[]): Promise<ProjectModel>;
}

function openEnvFiles({ root, release: { settings }, variables, isLocal, call }: SettingsSource) {
  const overrides = new Map([...domainVariableOf(settings.domains), ...variablesOfFile(variables, '')]);
  const storedFiles = [...new Set(variables.flatMap(({ file }) => file || []))];
  const committedText = async (file: string) =>
    isLocal && storedFiles.includes(file) ? '' : await readEnvText(root, file);
  const valuesOf = async (file: string) => {
    const stored = variablesOfFile(variables, file);
    const text = (await committedText(file)) ?? '';
    const known = [...stored, ...overrides];
    const parse = () => parseEnvText({ file, text }, new Map(known), call);
    return new Map([...(await loadOnce(['env', text, known], parse)), ...stored]);
  };
  return { overrides, storedFiles, committedText, valuesOf };
}

/** Returns the variables that fill `${…}`, without reading a compose file. Errors: as `readEnvText`. */
export async function readProjectValues(source: SettingsSource): Promise<Map<string, string>> {
  const { overrides, valuesOf } = openEnvFiles(source);
  return new Map([...(await valuesOf(posix.join(source.release.settings.path, ENV_FILE))), ...overrides]);
}

/** Reads a source with settings, without writing to it. Errors: as `scanProject`. */
export async function openProject(source: SettingsSource): Promise<OpenedProject> {
  const { root, release, variables, call } = source;
  const { settings } = release;
  const { overrides, storedFiles, committedText, valuesOf } = openEnvFiles(source);
  const isTenant = release.owner !== undefined;
  const scan = await scanProject({ root, settings, isTenant, overrides, valuesOf, call });
  const defaults = [...scan.declaredVariables].filter(
    ([name]) => !variables.some((each) => each.name === name),
  );
  if (defaults.length > 0)
    return openProject({
      ...source,
      variables: [...variables, ...defaults.map(([name, value]) => ({ name, value, file: '' }))],
    });
  const exampleFile = await findExampleEnvFile(root, settings.path);
  const envFiles = new Map<string, ComposedEnvFile>();
  const absent = new Set<string>();
  for (const file of new Set([...scan.envFiles.map((each) => each.file), ...storedFiles])) {
    const committed = await committedText(file);
    if (committed === undefined) absent.add(file);
    const composed = composeEnvFile(
      { file, committed: committed ?? '' },
      { variables, projectPath: settings.path },
    );
    envFiles.set(file, composed);
  }

  async function load(otherProfiles: readonly string[] = []): Promise<ProjectModel> {
    const profiles = [...scan.profiles, ...otherProfiles];
    const { declared, mounts, fileProblems, buildWarnings } = await loadOnce(
      [
        'view',
        root,
        source.project,
        settings.path,
        settings.finds_data_files && settings.paths,
        scan.composeFiles,
        profiles,
        variables,
        scan.values.get(DOMAIN_VARIABLE),
        await envFileStamp(root),
      ],
      () => loadThroughView(source, { scan, envFiles, storedFiles }, profiles),
    );
    const filled = fillSources(withoutActiveProfiles(declared, scan.profiles), scan.values);
    const model = withServiceVariables(filled, variables);
    const findings = [
      variableFindings(model, {
        exampleFile,
        release,
        uses: scan.uses,
        references: scan.references,
        variables,
      }),
      envFileFindings(model, source, { scan, envFiles, absent }),
      missingServiceFindings(release.app, variables, scan.services),
      {
        problems: fileProblems,
        warnings: buildWarnings,
        differences: await findSourceDifferences(model, scan, source),
        unusedVariables: await findUnusedVariables(
          { declared, model: filled, scan, envFiles },
          { root, settings, variables },
        ),
      },
    ];
    const { project, driver } = source;
    const context = {
      ...release,
      settings: { ...settings, profiles: scan.profiles },
      project,
      root,
      driver,
      mounts,
    };
    const files = source.isLocal && { [DEFINING_FILES_KEY]: [...scan.texts.keys(), ...scan.labelFiles] };
    return { ...withFindings(applySettings(model, context), findings), ...files };
  }

  return { scan, envFiles, load };
}

const MISSING_PREFIX = `${INTERNAL_VARIABLE_PREFIX}MISSING_`;

async function loadThroughView(
  { root, project, release, variables, call }: SettingsSource,
  files: Pick<OpenedProject, 'scan' | 'envFiles'> & { storedFiles: readonly string[] },
  profiles: readonly string[],
) {
  const { scan, envFiles, storedFiles } = files;
  const standIns = standInValues(scan.uses);
  const tokens = createValueTokens();
  const replaced = new Map([
    ...[...envFiles].map(([file, composed]) => [file, formatEnvFile(tokens.hide(composed))] as const),
    ...[...scan.texts].map(([file, text]) => [file, withLoadableNames(file, text, scan)] as const),
  ]);
  return withScratchDirectory(async (scratch) => {
    const home = homeDirectoryOf(call);
    const view = await createSourceView(scratch, { root, project: release.settings.path, home, replaced });
    const envFile = posix.join(scratch, 'interpolation.env');
    const missing = [...standIns].map(([name, value]) => [`${MISSING_PREFIX}${name}`, value] as const);
    await writeFile(envFile, formatInterpolationFile([...scan.values, ...missing]));
    const flags = [
      ...['--project-name', project, '--env-file', envFile],
      ...['--project-directory', posix.join(view.root, scan.directory)],
      ...scan.composeFiles.map((file) => `--file=${posix.join(view.root, file)}`),
      ...profiles.map((name) => `--profile=${name}`),
    ];
    const redactValues = createValueRedactor(variables, [project]);
    const redact = (text: string) => redactValues(view.toSource(text.replaceAll(`${view.root}/`, '')));
    const pwd = posix.resolve(view.root, release.settings.path);
    const config = () => runComposeConfig(call, { flags, home: view.home, pwd }, { redact });
    const printed = await loadComposeModel({ dir: root, file: scan.composeFiles.join(', '), config }).catch(
      (thrown) => Promise.reject(withMissingNames(thrown, [...standIns.keys()], release)),
    );
    const viewedSource = { root, view, storedFiles };
    const revealed = mapModelStrings(printed, tokens.reveal);
    const { model: viewed, warnings: buildWarnings } = await withoutUnavailableBuilds(revealed, viewedSource);
    return {
      buildWarnings,
      declared: withoutReservedKeys(mapModelStrings(viewed, view.toSource)),
      mounts: await collectMountFacts(viewed, viewedSource, release.settings),
      fileProblems: await missingFileProblems(viewed, viewedSource),
    };
  });
}

/** Points a compose file's references at the stand-ins and at the renamed reserved variables. */
function withLoadableNames(file: string, text: string, { uses, values }: ProjectScan): string {
  const missing = new Set(uses.flatMap((use) => (use.isMissing && use.file === file ? [use.name] : [])));
  return renameVariables(text, (name, hasFallback) => {
    if (missing.has(name) && !hasFallback) return `${MISSING_PREFIX}${name}`;
    return values.has(name) ? harmlessNameOf(name) : name;
  });
}

/** No quoting works for both formats of env files, so compose reads tokens in place of such values. */
function createValueTokens() {
  const prefix = `covey-${randomBytes(8).toString('hex')}-`;
  const pattern = new RegExp(`${prefix}(\\d+)-`, 'g');
  const hidden: string[] = [];
  const tokenOf = (value: string) => (isPlainValue(value) ? value : `${prefix}${hidden.push(value) - 1}-`);
  return {
    hide: ({ committed, values }: ComposedEnvFile): ComposedEnvFile => ({
      committed,
      values: new Map([...values].map(([name, value]) => [name, tokenOf(value)])),
    }),
    reveal: (text: string): string =>
      text.replace(pattern, (_, index) => escapeText(hidden[Number(index)] ?? '')),
  };
}

/** A stand-in may be the reason why compose rejects the project. */
function withMissingNames(thrown: unknown, names: readonly string[], release: ReleaseSettings): unknown {
  const { code, message } = asCoveyError(thrown);
  if (code !== 'invalid' || names.length === 0) return thrown;
  const missing = `These variables have no value and no default: ${names.toSorted().join(', ')}.`;
  return new CoveyError('invalid', joinSentences([missing, message]), {
    cause: thrown,
    hint: missingVariableAdvice(names, release),
  });
}

/** Removes the extensions that covey writes into models, so that a source cannot forge them. */
function withoutReservedKeys(model: ProjectModel): ProjectModel {
  const entries = Object.entries(model).filter(([key]) => !key.startsWith('x-covey-'));
  return { ...Object.fromEntries(entries), services: model.services };
}

/** The settings select the profiles, so no later command has to name them. */
function withoutActiveProfiles(model: ProjectModel, active: readonly string[]): ProjectModel {
  const services = Object.entries(model.services).map(([name, service]) => {
    const { profiles, ...rest } = service;
    const isActive = active.includes('*') || profiles?.some((each) => active.includes(each));
    return [name, isActive ? rest : service];
  });
  return { ...model, services: Object.fromEntries(services) };
}

/** Reports the required env files that set nothing. An upload contains none, even if it is empty. */
function envFileFindings(
  model: ProjectModel,
  { release, isLocal }: SettingsSource,
  { scan, envFiles, absent }: Pick<OpenedProject, 'scan' | 'envFiles'> & { absent: ReadonlySet<string> },
): LoadFindings {
  const required = scan.envFiles.filter(
    ({ isRequired, service }) => isRequired && (service === undefined || service in model.services),
  );
  const empty = [...new Set(required.map(({ file }) => file))].filter(
    (file) => envFiles.get(file)?.values.size === 0 && envFiles.get(file)?.committed === '',
  );
  const isComplete = isLocal || release.settings.source?.kind !== 'upload';
  const isMissing = (file: string) => isComplete && absent.has(file) && posix.basename(file) !== ENV_FILE;
  return {
    problems: empty
      .filter(isMissing)
      .map((file) => `The env file ${file} does not exist. Create it, or mark it with \`required: false\`.`),
    warnings: empty
      .filter((file) => !isMissing(file))
      .map((file) =>
        createWarning('env-file-empty', {
          subject: file,
          message: `The env file ${file} is missing or empty, so it sets no variables.`,
        }),
      ),
  };
}

function withFindings(model: ProjectModel, findings: readonly LoadFindings[]): ProjectModel {
  const summary = appSummarySchema.parse(model[SUMMARY_KEY]);
  const escaped = (key: keyof LoadFindings) =>
    findings.flatMap((each): unknown[] => each[key] ?? []).map((each) => mapModelStrings(each, escapeText));
  const problems = [...escaped('problems'), ...summary.problems];
  const warnings = [...escaped('warnings'), ...(summary.warnings ?? [])];
  const differences = [...escaped('differences'), ...summary.differences];
  const variables = {
    missingVariables: escaped('missingVariables'),
    usedVariables: escaped('usedVariables'),
    unusedVariables: escaped('unusedVariables'),
    databaseVariables: escaped('databaseVariables'),
  };
  const ports = summary.ports.filter(
    ({ published, target }) =>
      ![published, target].some((port) => isStandInPort(port, variables.missingVariables.length)),
  );
  return { ...model, [SUMMARY_KEY]: { ...summary, problems, warnings, differences, ports, ...variables } };
}
