import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { type AppVariable, changeVariables } from '../settings/variables.ts';
import { type AppState, defineSetting, HIDDEN, unlessEmpty } from './row.ts';

const valuesSchema = z.record(
  z.string(),
  z.union([z.string(), z.int(), z.boolean(), z.null()], { error: 'must be a text. Put the value in quotes' }),
);
type Values = z.output<typeof valuesSchema>;

const valuesOf = (variables: readonly AppVariable[]): Values =>
  Object.fromEntries(variables.map(({ name, value }) => [name, value]));

const mapValues = <From, To>(all: Record<string, From>, change: (value: From) => To): Record<string, To> =>
  Object.fromEntries(Object.entries(all).map(([key, value]) => [key, change(value)]));

const concealValues = (values: Values): Values => mapValues(values, () => HIDDEN);

/** Variables that `values` does not name stay, because a template may have generated them. Null removes one. */
function withValues(state: AppState, file: string, values: Values): AppState {
  const isNamed = (each: AppVariable) => each.file === file && Object.hasOwn(values, each.name);
  const named = Object.entries(values).flatMap(([name, given]) => {
    const current = state.variables.find((each) => each.file === file && each.name === name);
    if (given !== HIDDEN) return given === null ? [] : { name, value: String(given) };
    if (current) return current;
    throw new CoveyError('invalid', `${state.name} has no variable ${name} whose value could be retained.`);
  });
  const others = state.variables.filter((each) => !isNamed(each));
  const files = file
    ? [{ path: file, variables: [...others.filter((each) => each.file === file), ...named] }]
    : [];
  const change = { files, set: file ? [] : named, unset: [], generate: [] };
  return { ...state, variables: changeVariables(others, change) };
}

export const VARIABLE_ROWS = {
  variables: defineSetting({
    help: 'Variables by NAME or SERVICE:NAME. A change leaves those that it does not name, and `null` removes one.',
    example: '{ TZ: Europe/Paris }',
    guide: 'variables',
    lifetime: 'release',
    compose: 'default',
    flag: [
      '-e, --env <name[=value]>',
      "set NAME or SERVICE:NAME, by default to the shell's value (repeatable)",
    ],
    schema: valuesSchema,
    read: ({ variables }) => unlessEmpty(valuesOf(variables.filter(({ file }) => file === ''))),
    write: (state, values = {}) => withValues(state, '', values),
    conceal: concealValues,
    itemsOf: Object.entries,
  }),
  'env-files': defineSetting({
    help: "The variables of the source's env files, by the path of the file. They change like `variables`.",
    example: '{ .env: { DB_USER: shop } }',
    guide: 'variables',
    lifetime: 'release',
    schema: z.record(z.string().min(1), valuesSchema),
    read: ({ variables }) => {
      const { '': _, ...byFile } = Object.groupBy(variables, ({ file }) => file);
      return unlessEmpty(mapValues(byFile, (some = []) => valuesOf(some)));
    },
    write: (state, files = {}) =>
      Object.entries(files).reduce((changed, [file, values]) => withValues(changed, file, values), state),
    conceal: (files) => mapValues(files, concealValues),
    itemsOf: (files) =>
      Object.entries(files).flatMap(([file, values]) =>
        Object.entries(values).map(([name, value]): [string, unknown] => [`${name} in ${file}`, value]),
      ),
  }),
};
