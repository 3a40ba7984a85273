import { expect, describe as group, it } from 'vitest';
import {
  describeTransferProgress,
  transferPercent,
} from '../../../../../src/handlers/volumes/transfers/volume-transfers.ts';

const MB = 1_000_000;

group('the progress of a transfer', () => {
  it.each<[string, number, number | null, number, number, string]>([
    ['shows only the bytes sent if the total is unknown', 512, null, 180.2, -1, '512.0 MB sent, 180.2 MB/s'],
    ['shows the total and the time left', 512, 2048, 180.2, 25, '512.0 of 2048.0 MB, 180.2 MB/s, 9 s left'],
    ['shows the time left in minutes', 0, 20_000, 100, 0, '0.0 of 20000.0 MB, 100.0 MB/s, 3 min 20 s left'],
    [
      'shows the time left in hours',
      0,
      1_000_000,
      100,
      0,
      '0.0 of 1000000.0 MB, 100.0 MB/s, 2 h 46 min left',
    ],
    ['omits the time left if the rate is 0', 5, 10, 0, 50, '5.0 of 10.0 MB, 0.0 MB/s'],
    ['stays at 99 % until the transfer is complete', 9.999, 10, 1, 99, '10.0 of 10.0 MB, 1.0 MB/s, 1 s left'],
    ['omits an estimated total that was too low', 11, 10, 1, 99, '11.0 MB sent, 1.0 MB/s'],
    ['omits an estimated total of 0', 0, 0, 0, 0, '0.0 MB sent, 0.0 MB/s'],
  ])('%s', (_, bytes, total, rate, percentage, text) => {
    const progress = {
      bytes: bytes * MB,
      total: total === null ? null : total * MB,
      rate: rate * MB,
      elapsedMs: 1,
    };
    expect([transferPercent(progress), describeTransferProgress(progress)]).toEqual([percentage, text]);
  });
});
