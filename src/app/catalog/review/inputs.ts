import { asObject, objectsIn } from '../../../lib/json.ts';
import { interpolateText, splitReferences } from '../../definition/interpolation.ts';
import { mapModelStrings } from '../../definition/model-text.ts';
import type { ComposeDocument } from '../compose-document.ts';
import type { GeneratedVariable } from '../template.ts';

export interface RequiredVariable {
  name: string;
  /** The message of `${NAME:?message}`, or an empty string. */
  description: string;
}

/** Returns the variables that have no default, and that neither `.env` nor a generator sets. */
export function requiredVariablesOf({
  written,
  dotEnv,
  generated,
}: {
  written: ComposeDocument;
  dotEnv: string;
  generated: readonly GeneratedVariable[];
}): RequiredVariable[] {
  const assigned = [...dotEnv.matchAll(/^[ \t]*(?:export )?(\w+)[ \t]*[=:]/gm)].map(([, name = '']) => name);
  const known = new Map([...assigned, ...generated.map(({ name }) => name)].map((name) => [name, name]));
  const required = new Map<string, string>();
  mapModelStrings(written, (text) => {
    for (const { name, isMissing } of interpolateText(text, known).uses)
      if (isMissing && !required.get(name)) required.set(name, messageOf(text, name));
    return text;
  });
  const sources = objectsIn(
    [written.secrets, written.configs].flatMap((all) => Object.values(asObject(all))),
  );
  for (const { environment: name } of sources)
    if (typeof name === 'string' && !known.has(name) && !required.has(name)) required.set(name, '');
  return [...required].map(([name, description]) => ({ name, description }));
}

function messageOf(text: string, name: string): string {
  const references = splitReferences(text).filter((part) => typeof part !== 'string');
  return references.find((each) => each.name === name && each.operator.endsWith('?'))?.argument ?? '';
}
