export { findSecretChanges, withChangedSecrets } from './changed-secrets.ts';
export type { SecretsFeature } from './feature.ts';
export { MEMORY_FILESYSTEM_TYPES, type NodeSecretFiles, type WriteSecret } from './secret-files.ts';
export { secretWarnings } from './secret-warnings.ts';
export {
  type AppVariables,
  createAppVariables,
  isVariableVersion,
  parseVariableSet,
  secretNameOfVersion,
} from './variable-versions.ts';
export { decryptSecret, type SecretId, secretPathOf } from './vault/cipher.ts';
export { openKeyring } from './vault/keyring.ts';
export { secretIdOf, storedSecretSchema } from './vault/stored-secret.ts';
export type { Vault } from './vault/vault.ts';
