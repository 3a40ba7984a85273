import { argTexts, type Directive, directive } from './ast.ts';
import { V1_PLAIN_ERROR_BODY } from './v1/errors.ts';

/** The Caddy variable that is `yes` in error handlers if the app's container was unreachable. */
export const UNREACHABLE_VARIABLE = 'covey_unreachable';

const MATCHER = '@covey-reachable';

/**
 * Makes the default error response of a converted Caddy 1 site skip unreachable containers, so that
 * clients get the maintenance page. The app did not ask for that response, and records store it.
 */
export function withoutV1UnreachableError(directives: readonly Directive[]): Directive[] {
  return directives.map((item) => (item.name.text === 'handle_errors' ? restrictDefault(item) : item));
}

function restrictDefault(item: Directive): Directive {
  if (item.block) return { ...item, block: item.block.map(restrictDefault) };
  if (item.name.text !== 'respond' || argTexts(item).join('\n') !== V1_PLAIN_ERROR_BODY) return item;
  // Without `route`, the matcher would change the order of the site's error handlers.
  return directive(
    ['route'],
    [
      directive([MATCHER, 'not', 'vars', UNREACHABLE_VARIABLE, 'yes']),
      directive(['respond', MATCHER, ...item.args]),
    ],
  );
}
