import { listApps } from '../names/resolve.ts';
import { formatUtcTime, print, sanitizeLine } from '../output.ts';
import type { CliSession } from '../session.ts';

export const DEFAULT_PREVIEW_LIFETIME = '7d';

/** Prints the preview's URLs, its expiry and how to remove it. */
export async function printPreview(name: string, session: CliSession): Promise<void> {
  const app = (await listApps(session)).find((each) => each.name === name);
  if (session.json || !app) return;
  for (const url of app.urls) print(sanitizeLine(url));
  const until = app.trial?.until;
  print(
    until
      ? `The preview and its data will be removed at ${formatUtcTime(until)}, or by \`covey app destroy ${name}\`.`
      : `The preview does not expire. Run \`covey app destroy ${name}\` to remove it and its data.`,
  );
}
