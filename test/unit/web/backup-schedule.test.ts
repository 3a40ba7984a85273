import { expect, test } from 'vitest';
import { buildScheduleChange } from '../../../web/backups/schedule.ts';

const before = { every: '1d', prove: 'off', keep: '1d:1w', between: '22:00-06:00', zone: 'UTC', limit: '9' };

test.each([
  [{ prove: '7d', limit: '0' }, { prove: '7d', limit: 0 }, '--verify 7d --limit-upload 0'],
  [{ between: '' }, { between: 'none' }, '--between none'],
  [
    { zone: 'Asia/Tokyo' },
    { zone: 'Asia/Tokyo', between: '22:00-06:00' },
    '--zone Asia/Tokyo --between 22:00-06:00',
  ],
])('the schedule change %j sends only the affected fields', (change, request, options) => {
  expect(buildScheduleChange(before, { ...before, ...change })).toEqual({
    request,
    command: ['backup', 'store', ...options.split(' ')],
  });
});

test.each([{}, { every: '' }, { every: '0h' }, { keep: '1d' }, { limit: '-1' }])(
  'the schedule change %j cannot be saved',
  (change) => {
    expect(buildScheduleChange(before, { ...before, ...change })).toBeUndefined();
  },
);
