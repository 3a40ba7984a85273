import { posix } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { INITIAL_DATABASE_VARIABLE } from '../../../app/definition/database-variables.ts';
import { NODE_VARIABLES } from '../../../app/definition/interpolation.ts';
import { DOMAIN_VARIABLE } from '../../../app/settings/domain.ts';
import { joinVariableName, splitVariableName } from '../../../app/settings/service-variables.ts';
import type { ReleaseSettings } from '../../../app/settings/settings.ts';
import type { AppSummary, SummaryDifference } from '../../../app/settings/summary.ts';
import { type AppVariable, PREVIEW_VARIABLE_PREFIX } from '../../../app/settings/variables.ts';
import { pathExists } from '../../../lib/files.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { LocatedVariableUse, ProjectScan } from './scan.ts';

/** The findings that the loader adds to the summary. */
export interface LoadFindings {
  problems: string[];
  warnings: Problem[];
  missingVariables?: string[];
  usedVariables?: string[];
  unusedVariables?: string[];
  databaseVariables?: AppSummary['databaseVariables'];
  differences?: SummaryDifference[];
}

const LAST_PORT = 65_535;

/** Whether a port may be the stand-in for one of the missing variables. */
export const isStandInPort = (port: string, missing: number): boolean => Number(port) > LAST_PORT - missing;

/** Values with which compose loads a setting that must not be empty, by the keys that lead to it. */
const STAND_INS: readonly (readonly [keys: RegExp, value: (name: string, index: number) => string])[] = [
  [/ (ports|expose)( target| published)?$/, (_, index) => `${LAST_PORT - index}`],
  [/ (\w*mem\w*|shm_size|size)$/, () => '1g'],
  [/ (interval|timeout|\w+_period|start_interval|delay|window)$/, () => '1s'],
  [/ (cpus|cpu_\w+|pids\w*|replicas|scale|retries|count|soft|hard|ulimits \w+)$/, () => '1'],
  [
    / (privileged|read_only|init|tty|stdin_open|external|internal|disable|required|enable_\w+)$/,
    () => 'false',
  ],
  [/^services \S+ (volumes|devices)( source| target)?$| (file|context|build|device)$/, (name) => `./${name}`],
  [/^services \S+ (image|container_name|networks|extra_hosts)$| name$/, () => 'unset'],
];

/** Returns a value for each missing variable, so that compose can load the rest of the project. */
export function standInValues(uses: readonly LocatedVariableUse[]): Map<string, string> {
  const missing = Map.groupBy(
    uses.filter(({ isMissing }) => isMissing),
    ({ name }) => name,
  );
  return new Map(
    [...missing].map(([name, all], index) => {
      const typed = all.filter(({ keys }) => !['environment', 'labels'].includes(keys[2] ?? ''));
      const found = STAND_INS.find(([pattern]) => typed.some(({ keys }) => pattern.test(keys.join(' '))));
      // `${NAME:?}` rejects an empty value.
      return [name, found?.[1](name, index) ?? 'unset'];
    }),
  );
}

const EXAMPLE_ENV_FILES = [
  '.env.example',
  '.env.sample',
  '.env.template',
  '.env.dist',
  'example.env',
  'sample.env',
  'env.example',
];

/** Returns the path in the source of the project's template for `.env`, if it has one. */
export async function findExampleEnvFile(root: string, projectPath: string): Promise<string | undefined> {
  for (const name of EXAMPLE_ENV_FILES) {
    const file = posix.join(projectPath, name);
    if (await pathExists(posix.join(root, file))) return file;
  }
  return undefined;
}

const MISSING_DOMAIN = `The project uses ${DOMAIN_VARIABLE}, but the app has no domain. Add \`--domain HOST\`.`;

/** Returns how to give missing variables a value. */
export function missingVariableAdvice(names: readonly string[], { previewOf: app }: ReleaseSettings): string {
  const [subject, name] = names.length === 1 ? ['it', names[0]] : ['each of these variables', 'NAME'];
  return app === undefined
    ? `Set ${subject} in .env, or add \`--env ${name}=VALUE\` or \`--generate ${name}\` to \`covey up\`.`
    : `Set ${subject} for new previews with \`covey env set ${app} ${PREVIEW_VARIABLE_PREFIX}${name}=VALUE\`.`;
}

/** Returns one problem for each variable. Only the last one has the advice. */
function missingVariableProblems(
  names: readonly string[],
  { exampleFile, release }: { exampleFile: string | undefined; release: ReleaseSettings },
): string[] {
  const advice = [
    missingVariableAdvice(names, release),
    ...(exampleFile === undefined ? [] : [`The project has a template for .env: ${exampleFile}.`]),
  ];
  return names.map((each, index) =>
    [`The variable ${each} has no value and no default.`, ...(index === names.length - 1 ? advice : [])].join(
      ' ',
    ),
  );
}

/** The variables of a service that the app's record contains. */
const RECORDED_VARIABLES = ['CADDYFILE', 'HAPROXY', 'CONSUL_CHECK_URLS'];

/** Reports the variables that are missing, and those whose values would reach the app's record. */
export function variableFindings(
  model: ProjectModel,
  input: {
    exampleFile: string | undefined;
    release: ReleaseSettings;
    uses: readonly LocatedVariableUse[];
    references: ProjectScan['references'];
    variables: readonly AppVariable[];
  },
): LoadFindings {
  const { variables } = input;
  const uses = input.uses.filter((use) => takesEffect(model, use));
  const namesOf = (all: readonly { name: string }[]) => [...new Set(all.map(({ name }) => name))].sort();
  const missing = [...uses.filter(({ isMissing }) => isMissing), ...unfilledSources(model)];
  const stored = uses.filter(({ name }) => variables.some((each) => each.name === name && each.value !== ''));
  const inCommands = stored.filter(({ keys }) => keys[0] === 'x-covey' && keys.includes('command'));
  const inRoutes = [
    ...stored.filter(({ keys }) => keys[2] === 'environment' && RECORDED_VARIABLES.includes(keys[3] ?? '')),
    ...variables.filter(({ name }) => RECORDED_VARIABLES.includes(splitVariableName(name).name)),
  ];
  const valueless = Object.values(model.services).flatMap(({ environment }) =>
    Object.entries(environment ?? {}).flatMap(([name, value]) => (value === null ? [{ name }] : [])),
  );
  const references = input.references.filter((each) => takesEffect(model, each));
  const builtIn = [...NODE_VARIABLES, 'COMPOSE_PROJECT_NAME', DOMAIN_VARIABLE];
  return {
    usedVariables: namesOf([...references, ...valueless]).filter((name) => !builtIn.includes(name)),
    databaseVariables: databaseVariablesOf(references, variables),
    missingVariables: namesOf(missing),
    problems: [
      ...missingVariableProblems(
        namesOf(missing).filter((name) => name !== DOMAIN_VARIABLE),
        input,
      ),
      ...(namesOf(missing).includes(DOMAIN_VARIABLE) ? [MISSING_DOMAIN] : []),
      ...namesOf(inCommands).map(
        (name) =>
          `A command under x-covey uses the variable ${name}, whose value would be stored unencrypted in the app's record. ` +
          `Pass the variable to the service, and write \`$$${name}\` in a shell command, so that the container fills it in.`,
      ),
    ],
    warnings: namesOf(inRoutes).map((name) =>
      createWarning('variable-visible', {
        subject: name,
        message: `The value of the variable ${name} is part of the app's routes or checks, which are stored unencrypted.`,
        fix: `Use no passwords in ${RECORDED_VARIABLES.join(', ')}.`,
      }),
    ),
  };
}

function databaseVariablesOf(
  references: ProjectScan['references'],
  variables: readonly AppVariable[],
): AppSummary['databaseVariables'] {
  return references.flatMap(
    ({ name: variable, keys: [section, service = '', key, name = ''], isEntireValue }) => {
      if (section !== 'services' || key !== 'environment' || !INITIAL_DATABASE_VARIABLE.test(name)) return [];
      const isOverridden = variables.some((each) => each.name === joinVariableName({ service, name }));
      return isEntireValue && !isOverridden ? [{ service, name, variable }] : [];
    },
  );
}

/** Whether the model has the part of the file that uses a variable. Inactive profiles are absent. */
export function takesEffect(model: ProjectModel, { keys }: Pick<LocatedVariableUse, 'keys'>): boolean {
  const [section = '', name = ''] = keys;
  if (section === 'x-covey' || section === 'include') return true;
  // An anchor in an extension counts where an alias uses it. covey replaces the project's name.
  return !keys.slice(0, 3).some((key) => key.startsWith('x-')) && name in Object(model[section]);
}

/** The key under which `fillSources` stores the value of a secret that has `environment`. */
export const SECRET_VALUE_KEY = 'x-covey-value';

function unfilledSources(model: ProjectModel): { name: string }[] {
  const sources = [model.secrets, model.configs].flatMap((all) => Object.values(Object(all)).map(Object));
  return sources.flatMap((each) =>
    typeof each.environment === 'string' && !(SECRET_VALUE_KEY in each) ? [{ name: each.environment }] : [],
  );
}
