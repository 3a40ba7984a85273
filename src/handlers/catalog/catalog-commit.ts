// The templates of one commit of a catalog.
import { posix } from 'node:path';
import { locateTemplates } from '../../app/catalog/formats/formats.ts';
import { licenseOf, sanitizeDescription } from '../../app/catalog/listing.ts';
import { mainImageOf } from '../../app/catalog/main-image.ts';
import { reviewProject, type TemplateReview } from '../../app/catalog/review/review.ts';
import {
  MAX_TEMPLATE_BYTES,
  MAX_TEMPLATE_FILES,
  oversizedTemplateError,
  quoteTemplateText,
  type TemplateDescription,
  type TemplateFile,
  type TemplateLocation,
  type TemplateProject,
  templateError,
} from '../../app/catalog/template.ts';
import type { ShallowCopies, TreeEntry } from '../../git/shallow-copies.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { TEMPLATE_NAME } from '../../lib/input-rules.ts';
import { yieldToEventLoop } from '../../lib/sleep.ts';
import { commitOfTemplateFiles } from '../../workflows/template-install.ts';
import type { CatalogAddress } from '../config/index.ts';

/** What a peer retains of a template. Its files are read again when it is installed. */
export interface ListedTemplate
  extends Omit<TemplateDescription, 'logo'>,
    Pick<TemplateReview, 'tenantNeeds'> {
  name: string;
  license: string;
  logo: TreeEntry | undefined;
  hasHostAccess: boolean;
  mainImage: string;
  /** The commit of its project, as an app stores it. */
  upload: string;
  /** Empty unless the template is malformed. */
  error: string;
}

export type ConvertedTemplate = TemplateProject & TemplateReview;

const MAX_TEMPLATES = 3_000;
/** The files of this many templates are read with one git process, and are in memory together. */
const BATCH_SIZE = 50;
const LICENSE_FILE = /^(LICEN[CS]E|COPYING)(\.md|\.txt)?$/i;
const MAX_LICENSE_BYTES = 100_000;

/** Lists the files of a commit that has been fetched. Errors: `invalid` if it has too many templates. */
export async function openCatalogCommit(
  copies: Pick<ShallowCopies, 'listFiles' | 'readFiles'>,
  { repo, directory }: CatalogAddress,
  commit: string,
  signal: AbortSignal,
) {
  const all = await copies.listFiles(repo, commit, signal);
  const prefix = directory === '' ? '' : `${directory}/`;
  const tree = new Map(
    all.flatMap((entry) => (entry.path.startsWith(prefix) ? [[entry.path.slice(prefix.length), entry]] : [])),
  );
  const located = locateTemplates([...tree.keys()]);
  const { format } = located;
  const locations = located.locations.filter(({ name }) => TEMPLATE_NAME.test(name));
  if (locations.length > MAX_TEMPLATES)
    throw new CoveyError('invalid', `${repo} has more than ${MAX_TEMPLATES} templates.`);
  const licenseFiles = Map.groupBy(
    all.filter(
      ({ path, isRegular, size }) =>
        LICENSE_FILE.test(posix.basename(path)) && isRegular && size <= MAX_LICENSE_BYTES,
    ),
    ({ path }) => posix.dirname(path),
  );
  const licenses = new Map<string, string>();

  /** Returns the license of the nearest directory that has one. */
  async function licenseIn(path: string): Promise<string> {
    const [file] = licenseFiles.get(path) ?? [];
    if (file === undefined) return path === '.' ? 'none' : licenseIn(posix.dirname(path));
    const license =
      licenses.get(file.id) ?? licenseOf(String((await copies.readFiles(repo, [file], signal))[0]));
    licenses.set(file.id, license);
    return license;
  }

  /** Returns the entries of a template's files, or the reason why they must not be read. */
  function entriesOf({ directory: own, paths }: TemplateLocation): TreeEntry[] | CoveyError {
    const entries = paths.flatMap((path) => {
      const entry = tree.get(`${own}/${path}`);
      return entry ? [{ ...entry, path }] : [];
    });
    const link = entries.find(({ isRegular }) => !isRegular);
    if (link)
      return templateError(
        `${quoteTemplateText(link.path)} is a link or a submodule, which a template cannot have.`,
      );
    const bytes = entries.reduce((sum, { size }) => sum + size, 0);
    return entries.length > MAX_TEMPLATE_FILES || bytes > MAX_TEMPLATE_BYTES
      ? oversizedTemplateError()
      : entries;
  }

  async function readBatch(batch: readonly TemplateLocation[]): Promise<(TemplateFile[] | CoveyError)[]> {
    const selected = batch.map(entriesOf);
    const contents = await copies.readFiles(
      repo,
      selected.flatMap((each) => (Array.isArray(each) ? each : [])),
      signal,
    );
    return selected.map((entries) =>
      Array.isArray(entries)
        ? entries.map(({ path, isExecutable }) => ({
            path,
            isExecutable,
            content: contents.shift() ?? Buffer.alloc(0),
          }))
        : entries,
    );
  }

  function convertFiles(name: string, files: TemplateFile[] | CoveyError): ConvertedTemplate {
    if (files instanceof CoveyError) throw files;
    const project = format.convert(name, files);
    return { ...project, ...reviewProject(project) };
  }

  function listTemplate(
    location: TemplateLocation,
    files: TemplateFile[] | CoveyError,
    license: string,
  ): ListedTemplate[] {
    const { name } = location;
    const unknown = { title: name, description: '', tags: [], website: '', logo: undefined };
    const listed: ListedTemplate = {
      name,
      license,
      ...unknown,
      hasHostAccess: false,
      mainImage: '',
      tenantNeeds: undefined,
      upload: '',
      error: '',
    };
    try {
      const description = format.describe(location, Array.isArray(files) ? files : []);
      if (description === undefined) return [];
      Object.assign(listed, sanitizeDescription(description), { logo: tree.get(description.logo ?? '') });
      const { files: project, hostAccess, tenantNeeds } = convertFiles(name, files);
      const { commit: upload } = commitOfTemplateFiles(project);
      const mainImage = mainImageOf(name, project);
      return [{ ...listed, upload, mainImage, hasHostAccess: hostAccess.length > 0, tenantNeeds }];
    } catch (thrown) {
      // Whatever one template causes, the others stay available.
      return [{ ...listed, error: asCoveyError(thrown).message }];
    }
  }

  return {
    async list(): Promise<ListedTemplate[]> {
      const listed: ListedTemplate[] = [];
      for (let first = 0; first < locations.length; first += BATCH_SIZE) {
        const batch = locations.slice(first, first + BATCH_SIZE);
        const files = await readBatch(batch);
        for (const [index, location] of batch.entries()) {
          const license = await licenseIn(posix.join(directory, location.directory));
          listed.push(...listTemplate(location, files[index] ?? [], license));
          // A catalog takes seconds, and the peer must keep renewing its leases.
          await yieldToEventLoop();
        }
      }
      // A substring would keep the whole text of its template in memory.
      return structuredClone(listed);
    },

    /** Errors: `not-found`, `invalid`. */
    async convert(name: string): Promise<ConvertedTemplate> {
      const location = locations.find((each) => each.name === name);
      if (location === undefined)
        throw new CoveyError('not-found', `Commit ${commit} has no template ${name}.`);
      const [files = []] = await readBatch([location]);
      return convertFiles(name, files);
    },
  };
}
