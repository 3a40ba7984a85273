import { CoveyError } from '../../lib/errors.ts';

/** A path in a service of an app, as the user typed it. `service` may be empty. */
export interface AppLocation {
  app: string;
  service: string;
  path: string;
}

export type CopyDirection =
  | { direction: 'upload'; local: string; remote: AppLocation }
  | { direction: 'download'; local: string; remote: AppLocation };

const SYNTAX_HINT =
  'Write a path in an app as `APP:SERVICE:/PATH` or `APP:/PATH`. Start a local path that contains ":" with "./".';

/** Returns undefined for a local path: one that has no ":" before its first "/", or starts with ".". */
function parseAppLocation(text: string): AppLocation | undefined {
  const [, app, service = '', path = ''] = /^([^./:][^/:]*):(?:([^/:]*):)?(.*)$/s.exec(text) ?? [];
  return app === undefined ? undefined : { app, service, path };
}

/** @throws CoveyError `invalid` unless exactly one of the arguments is a path in an app */
export function parseCopyArguments(source: string, destination: string): CopyDirection {
  const from = parseAppLocation(source);
  const to = parseAppLocation(destination);
  if (from && to)
    throw new CoveyError('invalid', 'Cannot copy directly from one app to another.', {
      hint: `Copy to a local directory first. ${SYNTAX_HINT}`,
    });
  const remote = from ?? to;
  if (remote === undefined)
    throw new CoveyError('invalid', 'Either the source or the destination must be a path in an app.', {
      hint: SYNTAX_HINT,
    });
  const local = from ? destination : source;
  if (remote.path === '' || local === '')
    throw new CoveyError('invalid', 'The source and the destination each need a path.', {
      hint: SYNTAX_HINT,
    });
  if (local === '-')
    throw new CoveyError('invalid', '`covey cp` does not support tar archives on standard input or output.', {
      hint: 'Use `covey exec APP -- tar -c PATH`. For a file that is named "-", write "./-".',
    });
  return { direction: from ? 'download' : 'upload', local, remote };
}

export const formatAppLocation = ({ app, service, path }: AppLocation): string =>
  [app, ...(service === '' ? [] : [service]), path].join(':');
