import { directive } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import type { Convert } from './site.ts';

/** v1's `request_id`, without which its placeholder is empty. */
export const convertRequestId: Convert = (all) => {
  const taken = all.find(({ args }) => args.length > 0);
  if (taken !== undefined) {
    throw caddyfileError(taken.name.position, '"request_id" with a header name is not supported');
  }
  return all
    .slice(0, 1)
    .map(({ name }) => directive(['vars', 'v1_request_id', '{http.request.uuid}'], undefined, name.position));
};
