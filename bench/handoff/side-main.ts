// The program of one side of a transfer. It imports only that side, because its memory is measured.
const [role, first = '', second = '', third = '', fourth = ''] = process.argv.slice(2);
if (role === 'receive') await (await import('./sides.ts')).receiveSide(first, second);
else if (role === 'send') await (await import('./sides.ts')).sendSide(first, second, Number(third));
else if (role === 'receive-tcp') await (await import('./tcp-sides.ts')).tcpReceiveSide(first);
else if (role === 'send-tcp')
  await (await import('./tcp-sides.ts')).tcpSendSide(first, Number(second), Number(third));
else if (role === 'serve-image') await (await import('./image-sides.ts')).imageSourceSide(first, second);
else if (role === 'fetch-image')
  await (await import('./image-sides.ts')).imageFetchSide(first, second, Number(third), fourth);
else throw new Error(`Unknown side "${role}".`);
