import { directive } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import type { V1Converter } from './site.ts';

/** Converts `request_id`. Without the directive, the `{request_id}` placeholder is empty. */
export const convertRequestId: V1Converter = (all) => {
  const withHeaderName = all.find(({ args }) => args.length > 0);
  if (withHeaderName !== undefined) {
    throw caddyfileError(withHeaderName.name.position, '"request_id" with a header name is not supported');
  }
  return all
    .slice(0, 1)
    .map(({ name }) => directive(['vars', 'v1_request_id', '{http.request.uuid}'], undefined, name.position));
};
