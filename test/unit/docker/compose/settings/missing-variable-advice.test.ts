import { expect, it } from 'vitest';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { missingVariableAdvice } from '../../../../../src/docker/compose/settings/variable-findings.ts';

it.each([
  [['KEY'], 'Set it for new previews with `covey env set shop COVEY_PREVIEW_KEY=VALUE`.'],
  [
    ['A', 'B'],
    'Set each of these variables for new previews with `covey env set shop COVEY_PREVIEW_NAME=VALUE`.',
  ],
])('the advice for a preview without %j names the variables of its original', (names, advice) => {
  const release = { app: 'shop_preview', previewOf: 'shop', settings: appSettingsSchema.parse({}) };
  expect(missingVariableAdvice(names, release)).toBe(advice);
});
