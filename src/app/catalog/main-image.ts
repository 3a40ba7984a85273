// Finds the image that shows which version of its software a template installs.
import { asObject } from '../../lib/json.ts';
import { interpolateText } from '../definition/interpolation.ts';
import { parseComposeDocument } from './compose-document.ts';
import { composeFileNameOf, requiredText, type TemplateFile, textOfFile } from './template.ts';

const IMAGE = /^(?:[\w.:-]+\/)*([\w.-]{1,100})(:[\w.-]{1,128})?(?:(@sha256:[\da-f]{12})[\da-f]*)?$/;

/** Images that apps run next to their own. */
const SUPPORTING_IMAGE = /postgres|postgis|pgvector|mysql|mariadb|mongo|redis|valkey|memcached|rabbitmq/;

const lettersOf = (text: string): string => text.toLowerCase().replace(/[^a-z\d]/g, '');

/**
 * Returns `NAME:TAG` of a project's main image, without its registry and owner, or an empty string if
 * no image is known before the installation. The name is included because the choice can be wrong.
 * Errors: `invalid`.
 */
export function mainImageOf(template: string, files: readonly TemplateFile[]): string {
  const file = composeFileNameOf(files);
  const document = parseComposeDocument(file, requiredText(files, file));
  const assignments = (textOfFile(files, '.env') ?? '').matchAll(/^(\w+)=["']?([\w./:@-]+)["']?(?=\s|$)/gm);
  const values = new Map([...assignments].map(([, name = '', value = '']) => [name, value]));
  const [, siteService] =
    /=([\w.-]+)/.exec(JSON.stringify(asObject(document['x-covey']).domains ?? '')) ?? [];
  const candidates = Object.entries(document.services).flatMap(([service, { image }]) => {
    const { text, uses } = interpolateText(typeof image === 'string' ? image : '', values);
    const [, name, tag, digest = ':latest'] = IMAGE.exec(text) ?? [];
    if (name === undefined || uses.some(({ isMissing }) => isMissing)) return [];
    // The most significant sign comes first.
    const signs = [
      lettersOf(name) === lettersOf(template),
      !SUPPORTING_IMAGE.test(name),
      lettersOf(text).includes(lettersOf(template)),
      service === siteService,
    ];
    return [{ image: `${name}${tag ?? digest}`, rank: Number(signs.map(Number).join('')) }];
  });
  return candidates.toSorted((one, other) => other.rank - one.rank)[0]?.image ?? '';
}
