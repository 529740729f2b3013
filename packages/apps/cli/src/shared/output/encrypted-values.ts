// The store's commands describe an encrypted value as a plan does, instead of printing its ciphertext.
export {
  describeEncrypted,
  encryptedLines,
  encryptedValueText,
  hasPlaintext,
  plainTwinsOf,
  type EncryptedChange,
  type ValueChange,
} from '@skerry/delivery';
