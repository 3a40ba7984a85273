import { readFileSync } from 'node:fs';
import { root } from '../../lab/settings.ts';

/** Returns the arguments of each `covey` command in the README's section "Start with one server". */
export function readmeCommands(): string[][] {
  const readme = readFileSync(`${root}README.md`, 'utf8');
  const [section = ''] = /^## Start with one server$.*?(?=^## )/ms.exec(readme) ?? [];
  const code = section.split(/^```$/m).filter((_, at) => at % 2 === 1);
  return [...code.join('').matchAll(/^covey (.+?) *(?:#.*)?$/gm)].map(([, line = '']) => line.split(/ +/));
}
