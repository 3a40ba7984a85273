import { useEffect, useState } from 'preact/hooks';
import type { FileEntry__Output as FileEntry } from '../../src/generated/covey/v1/FileEntry.ts';
import { bytesOf, type Refusal, stream } from '../api.ts';
import { More } from '../cluster/more.tsx';
import { t } from '../say.ts';
import { Trouble } from '../trouble.tsx';

/** As compose looks for them; the first that is there counts. */
const IN_GIT = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
/** By which covey has started what runs. */
const RUNS = 'covey.compose.yml';

/** Its compose file as git has it, beside that by which it runs; read once somebody wants to see. */
export const Definition = ({ app, release }: { app: string; release: string }) => (
  <section class="sheet">
    <h2>{t('Compose file')}</h2>
    <More title={t('Compare the file in git with the deployed file')}>
      {() => <Both key={release} app={app} />}
    </More>
  </section>
);

function Both({ app }: { app: string }) {
  const [files, setFiles] = useState<readonly { title: string; text: string }[]>();
  const [error, setError] = useState<Refusal>();
  useEffect(() => {
    const ended = new AbortController();
    const { signal } = ended;
    const look = async () => {
      const names = new Set<string>();
      for await (const { entry } of filesOf(app, '', signal)) if (entry) names.add(entry.name);
      const inGit = IN_GIT.filter((name) => names.has(name)).slice(0, 1);
      const found = [
        ...inGit.map((name) => ({ name, title: t('In git: {}', name) })),
        ...(names.has(RUNS) ? [{ name: RUNS, title: t('Deployed: {}', RUNS) }] : []),
      ];
      return await Promise.all(
        found.map(async ({ name, title }) => ({ title, text: await textOf(app, name, signal) })),
      );
    };
    look().then(setFiles, (thrown: Refusal) => !signal.aborted && setError(thrown));
    return () => ended.abort();
  }, [app]);
  if (!files) return error ? <Trouble error={error} /> : <p class="soft">{t('Loading the files…')}</p>;
  return (
    <div class="beside">
      {files.map(({ title, text }) => (
        <figure key={title}>
          <figcaption>{title}</figcaption>
          {/* biome-ignore lint/a11y/noNoninteractiveTabindex: who has no mouse scrolls it by keys */}
          <pre class="log" tabIndex={0}>
            {text}
          </pre>
        </figure>
      ))}
    </div>
  );
}

const filesOf = (app: string, path: string, signal: AbortSignal) =>
  stream<{ entry?: FileEntry | null; data?: string }>('Files', { app, path, release: true }, signal);

async function textOf(app: string, path: string, signal: AbortSignal): Promise<string> {
  const parts: BlobPart[] = [];
  for await (const { data } of filesOf(app, path, signal)) parts.push(bytesOf(data ?? ''));
  return await new Blob(parts).text();
}
