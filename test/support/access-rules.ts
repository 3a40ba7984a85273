import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { AccessRules } from '../../src/access/rules.ts';

const files = globSync(join(import.meta.dirname, '../../src/handlers/*/rules.ts'));
const modules: Record<string, AccessRules>[] = await Promise.all(files.map((file) => import(file)));

/** The access rules of all features. test/unit/peer/peer.test.ts checks that a peer uses these. */
export const ACCESS_RULES: Required<AccessRules> = Object.assign(
  {},
  ...modules.flatMap((module) =>
    Object.entries(module).flatMap(([name, rules]) => (name.endsWith('_ACCESS_RULES') ? [rules] : [])),
  ),
);
