/* Describing a SOPS file needs a YAML parser, so the page imports this module only dynamically, in `parts/encrypted.tsx`. */

export { describeEncrypted, encryptedLines, encryptedValueText } from '@skerry/delivery';
