// The random values of a template's variables.
import { createHmac, randomBytes, randomInt, randomUUID } from 'node:crypto';
import { z } from 'zod';
import { interpolateText } from '../app/definition/interpolation.ts';
import type { GeneratedVariable__Output as GeneratedVariable } from '../generated/covey/v1/GeneratedVariable.ts';
import { CoveyError } from '../lib/errors.ts';
import { readJson } from '../lib/json.ts';
import { shellQuote } from '../lib/shell-quote.ts';

const LOWER = 'abcdefghijklmnopqrstuvwxyz';
const UPPER = LOWER.toUpperCase();
const DIGITS = '0123456789';

/** A token is stored with the app's data, so it must not expire while the app exists. */
const TOKEN_LIFETIME_SECONDS = 100 * 365 * 24 * 60 * 60;

/** Starts with a letter, and has a character of each class, because some apps require that. */
function randomText(length: number, classes: readonly string[]): string {
  const pick = (alphabet: string) => alphabet[randomInt(alphabet.length)];
  return Array.from({ length }, (_, index) => pick(classes[index] ?? classes.join(''))).join('');
}

const unixSeconds = (): number => Math.floor(Date.now() / 1000);

type Generate = (variable: GeneratedVariable, earlier: ReadonlyMap<string, string>) => string;

const GENERATORS: Readonly<Record<string, Generate>> = {
  alphanumeric: ({ length }) => randomText(length, [LOWER, UPPER, DIGITS]),
  // Other symbols would break the URLs and shell commands into which templates insert the value.
  symbols: ({ length }) => randomText(length, [LOWER, UPPER, DIGITS, '-_']),
  lowercase: ({ length }) => randomText(length, [LOWER, LOWER + DIGITS]),
  hex: ({ length }) => randomBytes(length).toString('hex').slice(0, length),
  base64: ({ length }) => randomBytes(length).toString('base64'),
  uuid: () => randomUUID(),
  // Below the ports that Linux assigns to outgoing connections.
  port: () => String(randomInt(20_000, 30_000)),
  seconds: () => String(unixSeconds()),
  milliseconds: () => String(Date.now()),
  jwt: signToken,
};

function signToken({ name, key, claims }: GeneratedVariable, earlier: ReadonlyMap<string, string>): string {
  const fill = (expression: string): string => {
    const { text, uses } = interpolateText(expression, earlier);
    const unknown = uses.find(({ isMissing }) => isMissing)?.name;
    if (unknown === undefined) return text;
    throw new CoveyError(
      'invalid',
      `Cannot generate the token ${name}, because it needs the value of ${unknown}.`,
      {
        hint: `Add \`--env ${shellQuote(unknown)}=VALUE\` with its current value.`,
      },
    );
  };
  const now = unixSeconds();
  const payload = {
    iat: now,
    exp: now + TOKEN_LIFETIME_SECONDS,
    ...readJson(fill(claims), z.looseObject({})),
  };
  const encode = (part: object) => Buffer.from(JSON.stringify(part)).toString('base64url');
  const signed = `${encode({ alg: 'HS256', typ: 'JWT' })}.${encode(payload)}`;
  return `${signed}.${createHmac('sha256', fill(key)).update(signed).digest('base64url')}`;
}

/**
 * Returns new values for the variables that have none.
 * @param known.given the values that the user provides
 * @param known.stored the names of the variables that the app already has
 */
export function generateTemplateValues(
  variables: readonly GeneratedVariable[],
  { given, stored }: { given: ReadonlyMap<string, string>; stored: readonly string[] },
): Map<string, string> {
  const generated = new Map<string, string>();
  for (const variable of variables.filter(({ name }) => !given.has(name) && !stored.includes(name))) {
    const generate = GENERATORS[variable.generator];
    if (generate === undefined)
      throw new CoveyError(
        'refused',
        `This version of covey cannot generate the value of ${variable.name}.`,
        {
          hint: "Install the cluster's version of the CLI.",
        },
      );
    generated.set(variable.name, generate(variable, new Map([...given, ...generated])));
  }
  return generated;
}
