import { randomBytes, webcrypto } from 'node:crypto';
import * as x509 from '../../../lib/x509.ts';
import { CERTIFICATE_ALGORITHM, certificatePem, privatePem, randomSerialNumber } from '../../../rpc/ca.ts';
import type { RecoveryRecord } from './record.ts';

/** Returns a new gossip key, and a certificate that all agents share and that is its own CA. */
export async function generateConsulKeys(): Promise<
  Pick<RecoveryRecord, 'gossipKey' | 'certificate' | 'privateKey'>
> {
  const keys = await webcrypto.subtle.generateKey(CERTIFICATE_ALGORITHM, true, ['sign', 'verify']);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: [{ CN: [`covey consul ${randomBytes(4).toString('hex')}`] }],
    keys,
    signingAlgorithm: CERTIFICATE_ALGORITHM,
    serialNumber: randomSerialNumber(),
    // The same fixed dates as in node/consul.sh, so that a wrong clock has no effect.
    notBefore: new Date('2020-01-01T00:00:00Z'),
    notAfter: new Date('2120-01-01T00:00:00Z'),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([
        x509.ExtendedKeyUsage.serverAuth,
        x509.ExtendedKeyUsage.clientAuth,
      ]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return {
    gossipKey: randomBytes(32).toString('base64'),
    certificate: certificatePem(certificate),
    privateKey: await privatePem(keys.privateKey),
  };
}
