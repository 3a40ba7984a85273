import { expect, it } from 'vitest';
import { interpolateText, renameVariables } from '../../../src/app/definition/interpolation.ts';

const values = new Map([
  ['A', 'a'],
  ['EMPTY', ''],
]);

it.each([
  [`$A \${A} $$A`, 'a a $A', []],
  [`\${EMPTY}`, '', []],
  [`\${X}$Y`, '', ['X', 'Y']],
  [`\${X:-d} \${EMPTY:-d} \${EMPTY-d}.`, 'd d .', []],
  [`\${A:-\${X}} \${Y:-\${Z}}`, 'a ', ['Z']],
  [`\${A:+\${A}b} \${X+\${Y}}`, 'ab ', []],
  [`\${EMPTY?no} \${EMPTY:?no} \${X?no}`, '  ', ['EMPTY', 'X']],
  [`\${X:-unclosed`, `\${X:-unclosed`, []],
])('interpolating %s results in "%s" and finds the missing variables %j', (template, text, missing) => {
  const result = interpolateText(template, values);
  expect(result.text).toBe(text);
  expect(result.uses.flatMap(({ name, isMissing }) => (isMissing ? [name] : []))).toEqual(missing);
});

it('renames each form of a reference, but not an escaped one', () => {
  const rename = (name: string, hasFallback: boolean) => (hasFallback ? name : `N_${name}`);
  expect(renameVariables(`$A $$A \${A} \${A:?m} \${A:-\${B}}`, rename)).toBe(
    `$N_A $$A \${N_A} \${N_A:?m} \${A:-\${N_B}}`,
  );
});
