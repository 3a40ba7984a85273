// Refuses YAML that would take Compose minutes and gigabytes.
import { EVENT_ID, type Event, parseEvents } from 'js-yaml';
import { withStrictIndentation } from './compose-yaml.ts';
import { CoveyError } from './errors.ts';

/** Compose needs about a second for this many values. A large handwritten project has a tenth of them. */
const MAX_VALUES = 200_000;
const MAX_DEPTH = 100;

const tooLarge = (file: string, fault: string): CoveyError =>
  new CoveyError('invalid', `${file} ${fault}.`, { hint: 'Simplify the file.' });

/** Returns nothing for a text with a syntax error, which Compose reports. */
function eventsOf(file: string, source: string): Event[] {
  try {
    return parseEvents(source, { maxDepth: MAX_DEPTH });
  } catch (thrown) {
    if (!String(thrown).includes('maxDepth')) return [];
    throw tooLarge(file, `is nested more than ${MAX_DEPTH} levels deep`);
  }
}

/** @throws CoveyError `invalid` */
export function assertYamlWithinLimits(file: string, text: string): void {
  const source = withStrictIndentation(text);
  const anchorOf = (event: Event) =>
    'anchorStart' in event && event.anchorStart >= 0 ? source.slice(event.anchorStart, event.anchorEnd) : '';
  /** The values of each anchor, and of the file so far, with all aliases expanded. */
  const sizes = new Map<string, number>();
  let values = 0;
  const open: { anchor: string; before: number }[] = [];
  for (const event of eventsOf(file, source)) {
    if (event.type === EVENT_ID.POP) {
      const { anchor = '', before = 0 } = open.pop() ?? {};
      sizes.set(anchor, values - before);
    } else if (event.type === EVENT_ID.ALIAS) values += sizes.get(anchorOf(event)) ?? 1;
    else {
      if (event.type === EVENT_ID.SCALAR) sizes.set(anchorOf(event), 1);
      else open.push({ anchor: anchorOf(event), before: values });
      values += 1;
    }
    if (values > MAX_VALUES)
      throw tooLarge(file, `has more than ${MAX_VALUES} values once its aliases are expanded`);
  }
}
