// Compares apps with the current versions of their templates.
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import { addedHostAccess } from '../../app/catalog/review/host-access.ts';
import type { TemplateFile } from '../../app/catalog/template.ts';
import type { AppRecord } from '../../app/record.ts';
import type { ChangedTemplate } from '../../generated/covey/v1/ChangedTemplate.ts';
import type { TemplateChange } from '../../generated/covey/v1/TemplateChange.ts';
import { templateIdOf } from '../../lib/catalog.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';
import { commitOfTemplateFiles } from '../../workflows/template-install.ts';
import type { FindChangedTemplates } from '../images/index.ts';
import type { ConvertedTemplate } from './catalog-commit.ts';
import type { Catalogs, LoadedCatalog } from './catalogs.ts';
import { findTemplate } from './find-template.ts';

/** The template from which an app's files were made. `upload` is the commit of those files. */
export interface InstalledTemplate {
  catalog: string;
  name: string;
  commit: string;
  upload: string;
}

export function installedTemplateOf({ settings, trial }: AppRecord): InstalledTemplate | undefined {
  const source = settings?.source;
  return source?.kind === 'upload' && source.template && !trial
    ? { ...source.template, upload: source.commit }
    : undefined;
}

/** The returned function loads only the catalogs from which these apps were installed. */
export function createChangedTemplateFinder(catalogs: Pick<Catalogs, 'startLoading'>): FindChangedTemplates {
  return async (apps, { signal, withinMs }) => {
    const installations = apps.flatMap(({ name: app, record }) => {
      const installed = installedTemplateOf(record);
      return installed ? [{ app, installed }] : [];
    });
    if (installations.length === 0) return [];
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(withinMs)]);
    const only = installations.map(({ installed }) => installed.catalog);
    const loading = catalogs.startLoading({ only, refresh: true }, deadline);
    const checks = installations.map(async ({ app, installed }): Promise<ChangedTemplate[]> => {
      const change = { app, template: templateIdOf(installed) };
      try {
        const pending = (await loading).get(installed.catalog);
        const loaded = pending ? [await unlessAborted(pending, deadline)] : [];
        const { catalog, template } = findTemplate(loaded, installed, undefined);
        if (template.upload !== installed.upload) return [change];
        return catalog.error === '' ? [] : [{ ...change, error: catalog.error }];
      } catch (thrown) {
        signal.throwIfAborted();
        return [{ ...change, error: asCoveyError(thrown).message }];
      }
    });
    return (await Promise.all(checks)).flat();
  };
}

const MAX_PATCH_CHARS = 256 * 1024;
/** The comparison blocks the peer, so it gets this much time for all files together. */
const DIFF_TIMEOUT_MS = 300;

/** Returns the difference between the version at the app's recorded commit and `current`. */
export async function describeTemplateChange(
  catalogs: Pick<Catalogs, 'convert'>,
  {
    catalog,
    installed,
    current,
  }: { catalog: LoadedCatalog; installed: InstalledTemplate; current: ConvertedTemplate },
  signal: AbortSignal,
): Promise<TemplateChange> {
  if (commitOfTemplateFiles(current.files).commit === installed.upload) return { newHostAccess: [] };
  try {
    const old = await catalogs.convert(catalog, installed, signal);
    const { patch, isComplete } = patchBetween(old.files, current.files);
    const problems = [
      ...(isComplete ? [] : ['The difference is too large to show completely.']),
      ...(commitOfTemplateFiles(old.files).commit === installed.upload
        ? []
        : ['Another version of covey made the files of this app, so they may also differ in other lines.']),
    ];
    const newHostAccess = addedHostAccess(current.hostAccess, old.hostAccess);
    return { isChanged: true, patch, problem: problems.join(' '), newHostAccess };
  } catch (thrown) {
    signal.throwIfAborted();
    const problem = joinSentences([`Cannot read the installed version: ${asCoveyError(thrown).message}`]);
    return { isChanged: true, problem, newHostAccess: current.hostAccess };
  }
}

function patchBetween(
  old: readonly TemplateFile[],
  current: readonly TemplateFile[],
): { patch: string; isComplete: boolean } {
  const deadline = Date.now() + DIFF_TIMEOUT_MS;
  const paths = [...new Set([...current, ...old].map(({ path }) => path))];
  const patches = paths.map((path) => {
    const [before = '', after = ''] = [old, current].map((files) =>
      files.find((file) => file.path === path)?.content.toString(),
    );
    if (before === after) return '';
    const header = `diff --git a/${path} b/${path}\n`;
    if (`${before}${after}`.includes('\0')) return `${header}Binary files differ\n`;
    const options = {
      context: 3,
      headerOptions: FILE_HEADERS_ONLY,
      timeout: Math.max(1, deadline - Date.now()),
    };
    const hunks = createTwoFilesPatch(`a/${path}`, `b/${path}`, before, after, undefined, undefined, options);
    return hunks && header + hunks;
  });
  const patch = patches.join('');
  return {
    patch: patch.slice(0, MAX_PATCH_CHARS),
    isComplete: !patches.includes(undefined) && patch.length <= MAX_PATCH_CHARS,
  };
}
