import { CoveyError } from '../lib/errors.ts';
import { isAddressListName, networkFaultOf, normalizeAddress } from '../render/client-addresses.ts';

/** The entries of a rule are part of the app's record and of each of its sites. */
const MAX_RULE_ENTRIES = 100;
const MAX_LIST_ENTRIES = 1_000;

const NETWORK_EXAMPLES = 'an address such as 192.0.2.7, or a network such as 192.0.2.0/24 or 2001:db8::/32';

const splitEntries = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);

function parseNetwork(text: string, hint: string): string {
  const fault = networkFaultOf(text);
  if (fault) throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 60))} ${fault}.`, { hint });
  return text.replace(/^[^/]+/, normalizeAddress);
}

/**
 * Returns the `from` of a rule: addresses, networks and names of address lists. An argument may have
 * several entries, separated by commas.
 * @throws CoveyError `invalid`, also for an empty argument, which is often an unset shell variable
 */
export function parseClientAddresses(texts: readonly string[]): string[] {
  const hint = `Use ${NETWORK_EXAMPLES}, or the name of an address list.`;
  const entries = texts
    .flatMap((text) => (splitEntries(text).length > 0 ? splitEntries(text) : ''))
    .map((entry) => (isAddressListName(entry) ? entry : parseNetwork(entry, hint)));
  if (entries.length <= MAX_RULE_ENTRIES) return [...new Set(entries)];
  throw new CoveyError('invalid', `A protection can have at most ${MAX_RULE_ENTRIES} addresses.`, {
    hint: 'Store them as a list with `covey cluster config set addresses.NAME`, and use its name.',
  });
}

/**
 * Parses the value of a setting `addresses.NAME`. A `#` starts a comment.
 * @throws CoveyError `invalid`
 */
export function parseAddressList(key: string, text: string): string[] {
  const hint = `Each entry of \`${key}\` is ${NETWORK_EXAMPLES}. Separate them with commas or line breaks.`;
  const entries = splitEntries(text.replace(/#.*/g, '')).map((entry) => parseNetwork(entry, hint));
  if (entries.length > 0 && entries.length <= MAX_LIST_ENTRIES) return [...new Set(entries)];
  throw new CoveyError('invalid', `The list \`${key}\` must have 1 to ${MAX_LIST_ENTRIES} entries.`, {
    hint,
  });
}
