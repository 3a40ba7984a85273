import type { CatalogReply__Output as CatalogReply } from '../../generated/covey/v1/CatalogReply.ts';
import type { TemplateReply__Output as TemplateReply } from '../../generated/covey/v1/TemplateReply.ts';
import { CATALOG_TIMEOUT_MS, templateIdOf } from '../../lib/catalog.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { terminalPrompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';

export const listCatalog = ({ connection, signal }: CliSession, refresh = true): Promise<CatalogReply> =>
  connection.call(clusterMethods.Catalog, { refresh }, { signal, deadline: CATALOG_TIMEOUT_MS });

/**
 * Returns the newest version of a template. If several catalogs have the name, it asks on a terminal.
 * @param options.app the name of an existing app, or an empty string
 */
export async function loadTemplate(
  session: CliSession,
  { name, app, canAsk }: { name: string; app: string; canAsk: boolean },
): Promise<TemplateReply> {
  const { connection, signal, json } = session;
  const options = { signal, deadline: CATALOG_TIMEOUT_MS };
  try {
    return await connection.call(clusterMethods.Template, { name, app, refresh: true }, options);
  } catch (thrown) {
    const prompt = canAsk && !json ? terminalPrompt(signal) : undefined;
    if (prompt === undefined || asCoveyError(thrown).reason !== 'template-ambiguous') throw thrown;
    const { entries } = await listCatalog(session, false);
    const choices = entries.filter((entry) => entry.name.toLowerCase() === name.toLowerCase());
    const list = choices.map((entry, index) => {
      const details = [entry.mainImage, entry.license].filter(Boolean).join(', ');
      return `  ${index + 1}  ${templateIdOf(entry)} (${details})`;
    });
    const request = `Type a number from 1 to ${choices.length}: `;
    let chosen =
      choices[Number(await prompt([`Several catalogs have ${name}:`, ...list, request].join('\n'))) - 1];
    while (chosen === undefined) chosen = choices[Number(await prompt(request)) - 1];
    return await connection.call(clusterMethods.Template, { name: templateIdOf(chosen), app }, options);
  }
}
