import { useEffect, useState } from 'preact/hooks';
import type { FileEntry__Output as FileEntry } from '../../src/generated/covey/v1/FileEntry.ts';
import { type ApiError, decodeBase64, streamApi } from '../api.ts';
import { t } from '../i18n.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Collapsible } from '../ui/collapsible.tsx';

/** The names of the compose file in order of precedence. Compose uses the first one that exists. */
const COMPOSE_FILE_NAMES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
/** The compose file from which covey started the running release. */
const DEPLOYED_FILE_NAME = 'covey.compose.yml';

/**
 * Shows the app's compose file from git next to the deployed one. The files are fetched when the
 * section is expanded.
 */
export const ComposeFiles = ({ app, release }: { app: string; release: string }) => (
  <section class="sheet">
    <h2>{t('Compose file')}</h2>
    <Collapsible title={t('Compare the file in git with the deployed file')}>
      {() => <Comparison key={release} app={app} />}
    </Collapsible>
  </section>
);

function Comparison({ app }: { app: string }) {
  const [files, setFiles] = useState<readonly { title: string; text: string }[]>();
  const [error, setError] = useState<ApiError>();
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    const load = async () => {
      const names = new Set<string>();
      for await (const { entry } of streamReleasePath(app, '', signal)) if (entry) names.add(entry.name);
      const inGit = COMPOSE_FILE_NAMES.filter((name) => names.has(name)).slice(0, 1);
      const found = [
        ...inGit.map((name) => ({ name, title: t('In git: {}', name) })),
        ...(names.has(DEPLOYED_FILE_NAME)
          ? [{ name: DEPLOYED_FILE_NAME, title: t('Deployed: {}', DEPLOYED_FILE_NAME) }]
          : []),
      ];
      return await Promise.all(
        found.map(async ({ name, title }) => ({ title, text: await readReleaseFile(app, name, signal) })),
      );
    };
    load().then(setFiles, (thrown: ApiError) => !signal.aborted && setError(thrown));
    return () => controller.abort();
  }, [app]);
  if (!files) return error ? <ErrorAlert error={error} /> : <p class="soft">{t('Loading the files…')}</p>;
  return (
    <div class="beside">
      {files.map(({ title, text }) => (
        <figure key={title}>
          <figcaption>{title}</figcaption>
          {/* biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need the focus to scroll */}
          <pre class="log" tabIndex={0}>
            {text}
          </pre>
        </figure>
      ))}
    </div>
  );
}

const streamReleasePath = (app: string, path: string, signal: AbortSignal) =>
  streamApi<{ entry?: FileEntry | null; data?: string }>('Files', { app, path, release: true }, signal);

async function readReleaseFile(app: string, path: string, signal: AbortSignal): Promise<string> {
  const parts: BlobPart[] = [];
  for await (const { data } of streamReleasePath(app, path, signal)) parts.push(decodeBase64(data ?? ''));
  return await new Blob(parts).text();
}
