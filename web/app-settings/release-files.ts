import type { FileEntry__Output as FileEntry } from '../../src/generated/covey/v1/FileEntry.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import { callApi, decodeBase64, streamApi } from '../api.ts';
import { composeSizeError } from '../new-app/compose-editor.tsx';

/** The names of the compose file in order of precedence. Compose uses the first one that exists. */
const COMPOSE_FILE_NAMES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
/** The compose file from which covey started the running release. */
const DEPLOYED_FILE_NAME = 'covey.compose.yml';

export interface ComposeFile {
  file: string;
  compose: string;
}

/** Reads the compose files of the running release. `editable` is set if one file is the whole source. */
export async function loadComposeFiles(
  app: string,
  settings: SettingsReply | undefined,
  signal: AbortSignal,
) {
  const stream = (path: string) =>
    streamApi<{ entry?: FileEntry | null; data?: string }>('Files', { app, path, release: true }, signal);
  const list = async (path: string) => {
    const names: string[] = [];
    for await (const { entry } of stream(path)) if (entry) names.push(entry.name);
    return names;
  };
  const read = async (file: string): Promise<ComposeFile> => {
    const parts: BlobPart[] = [];
    for await (const { data } of stream(file)) parts.push(decodeBase64(data ?? ''));
    return { file, compose: await new Blob(parts).text() };
  };
  const { path = '', files = [] } = settings?.project ?? {};
  const inRoot = await list('');
  const inProject = path ? await list(path) : inRoot;
  const names =
    files.length > 0 ? files : COMPOSE_FILE_NAMES.filter((name) => inProject.includes(name)).slice(0, 1);
  const sources = await Promise.all(names.map((name) => read(path ? `${path}/${name}` : name)));
  const deployed = inRoot.includes(DEPLOYED_FILE_NAME) ? await read(DEPLOYED_FILE_NAME) : undefined;
  const [first] = sources;
  const isEditable = first && (await isWholeUpload(first, settings?.source?.upload, signal));
  return { sources, deployed, editable: isEditable ? first : undefined };
}

/** The commit of an upload depends only on its files, so an equal commit rules out other files. */
async function isWholeUpload(
  source: ComposeFile,
  upload: string | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  if (!upload || !/^\w[\w.-]*$/.test(source.file) || composeSizeError(source.compose)) return false;
  return (await callApi<{ commit: string }>('ComposeCommit', source, signal)).commit === upload;
}
