import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { z } from 'zod';
import { hasKeyTrait } from '../../../app/compose/keys.ts';
import { type ProjectModel, storedModelSchema } from '../../../app/compose/model.ts';
import { mapModelStrings, unescapeText } from '../../../app/definition/model-text.ts';
import type { VariableSet } from '../../../app/settings/variables.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { type ValueFile, valueFileSchema } from './value-files.ts';

/**
 * The pinned file of a release with settings contains no value of a variable, unless the value is
 * part of the app's structure. Whole strings are replaced, because compose splits and unquotes a
 * command after it has filled in the values, so a search for them would miss some.
 */

/** The key in the pinned file that contains the encrypted `contentSchema`. */
const VALUES_KEY = 'x-covey-values';

const contentSchema = z.object({
  strings: z.array(z.string()),
  files: z.array(valueFileSchema),
  /** The model before pinning, with the services that run. */
  declared: storedModelSchema,
});

const encryptedSchema = z.object({ iv: z.base64(), tag: z.base64(), data: z.base64() });

/** Compose rejects the file with this placeholder, instead of using an empty string. */
const placeholderOf = (index: number): string => `\${COVEY_VALUE_${index}?}`;
const PLACEHOLDER = /^\$\{COVEY_VALUE_(\d+)\?\}$/;

/** Whether the string at these keys stays readable. covey reads these without the variables. */
function isStructure(keys: readonly string[]): boolean {
  const [section = '', , key = '', inner = ''] = keys;
  if (section === 'services') {
    if (key === 'healthcheck') return inner !== 'test';
    if (key === 'logging') return inner === 'driver';
    return key === 'deploy' ? inner !== 'labels' : hasKeyTrait('services.*', key, 'readable');
  }
  if (section === 'networks' || section === 'volumes' || section === 'secrets' || section === 'configs')
    return hasKeyTrait(`${section}.*`, key, 'readable');
  // Pinning records the `logging` and `deploy` settings that it replaced for a tenant.
  if (section === 'x-covey-source')
    return !['options', 'labels'].some((each) => keys.slice(4).includes(each));
  if (section === 'x-covey' && (keys[1] === 'variables' || keys.includes('password'))) return false;
  return section === 'name' || /^x-covey(-|$)/.test(section);
}

/** A release without stored variables has nothing to hide, and uses the same format. */
export const keyOfVariables = (set: VariableSet | undefined): Buffer =>
  set === undefined ? Buffer.alloc(32) : Buffer.from(set.key, 'base64');

/**
 * Returns the model for the pinned file.
 * @param literals the strings that the compose files contain anyway
 */
export function concealValues(
  { model, files, declared }: RevealedRelease,
  set: VariableSet | undefined,
  literals: ReadonlySet<string>,
): ProjectModel {
  const values = new Set(set?.variables.map(({ value }) => value));
  const strings: string[] = [];
  const concealed = mapModelStrings(model, (text, keys) => {
    const plain = unescapeText(text);
    const isPublic = set === undefined || text === '' || (literals.has(plain) && !values.has(plain));
    return isPublic || isStructure(keys) ? text : placeholderOf(strings.push(text) - 1);
  });
  const iv = randomBytes(12);
  const cipher = createCipheriv('aes-256-gcm', keyOfVariables(set), iv);
  const data = Buffer.concat([cipher.update(JSON.stringify({ strings, files, declared })), cipher.final()]);
  const tag = cipher.getAuthTag().toString('base64');
  return {
    ...concealed,
    [VALUES_KEY]: { iv: iv.toString('base64'), tag, data: data.toString('base64') },
  };
}

export interface RevealedRelease {
  /** The model that starts the containers. */
  model: ProjectModel;
  files: readonly ValueFile[];
  declared: ProjectModel;
}

/** Reverses `concealValues`. Errors: `invalid` if the pinned file was edited or the key is wrong. */
export function revealValues(
  pinned: ProjectModel | undefined,
  set: VariableSet | undefined,
): RevealedRelease {
  try {
    const { [VALUES_KEY]: stored, ...concealed } = pinned ?? { services: {} };
    const encrypted = encryptedSchema.parse(stored);
    const iv = Buffer.from(encrypted.iv, 'base64');
    const decipher = createDecipheriv('aes-256-gcm', keyOfVariables(set), iv, { authTagLength: 16 });
    decipher.setAuthTag(Buffer.from(encrypted.tag, 'base64'));
    const json = Buffer.concat([decipher.update(Buffer.from(encrypted.data, 'base64')), decipher.final()]);
    const { strings, files, declared } = contentSchema.parse(JSON.parse(json.toString()));
    const model = mapModelStrings(concealed, (text) => strings[Number(PLACEHOLDER.exec(text)?.[1])] ?? text);
    return { model, files, declared };
  } catch (cause) {
    throw new CoveyError('invalid', "Cannot decrypt the values in the release's pinned compose file.", {
      cause,
      hint: 'The file was edited or is damaged. Deploy the app again with `covey up`.',
    });
  }
}
