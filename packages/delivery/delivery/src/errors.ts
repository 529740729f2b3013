import type { SkerryError } from '@skerry/client';

type ErrorCode = SkerryError['code'];

/**
 * - `BAD_PREFIX`, `BAD_DIRECTORY`: an argument is wrong.
 * - `BAD_MANIFEST`: the manifest of a repository has a mistake. Each line of `details` names one.
 * - `BAD_CURSOR`: a cursor of `followChanges` is malformed, or belongs to another region or prefix.
 * - `BAD_RECORD`: this release cannot read the apply record.
 * - `BUSY`: the prefix kept changing while it was read.
 * - `INVALID`: a file is unreadable, violates a schema or cannot be stored.
 * - `TOO_MANY_FILES`: the apply record would exceed the size limit of a value.
 * - `DRIFT`, `MASS_DELETE`, `NOT_ATOMIC`: the apply needs the option `drift`, `allowMassDelete` or `atomic: false`.
 * - `OLDER_COMMIT`, `NO_COMMIT`: a newer commit was applied, or git cannot tell. The apply needs the option `allowOlder`.
 * - `DIVERGED`, `OTHER_MANIFEST`: the apply would replace values from another history or manifest, and needs the option `allowOlder`.
 * - `STORED_STATE`: a stored key or record prevents the apply of its target.
 * - `PROTECTED`, `FROZEN`: a protection requires a rollout or other stages, or a freeze is in force. The apply needs the option `bypass`.
 * - `ROLLOUT`: a rollout is open, or its state does not allow the command.
 */
export type DeliveryErrorCode =
  | 'BAD_PREFIX'
  | 'BAD_DIRECTORY'
  | 'BAD_MANIFEST'
  | 'BAD_CURSOR'
  | 'BAD_RECORD'
  | 'BUSY'
  | 'INVALID'
  | 'TOO_MANY_FILES'
  | 'DRIFT'
  | 'MASS_DELETE'
  | 'NOT_ATOMIC'
  | 'OLDER_COMMIT'
  | 'NO_COMMIT'
  | 'DIVERGED'
  | 'OTHER_MANIFEST'
  | 'STORED_STATE'
  | 'PROTECTED'
  | 'FROZEN'
  | 'ROLLOUT';

type Hyphenated<Text> = Text extends `${infer Head}_${infer Rest}` ? `${Head}-${Hyphenated<Rest>}` : Text;

export type ErrorReason<Code extends string = DeliveryErrorCode | ErrorCode> = Hyphenated<Lowercase<Code>>;

export function errorReason(code: DeliveryErrorCode | ErrorCode): ErrorReason {
  return code.toLowerCase().replaceAll('_', '-') as ErrorReason;
}

/** A refusal by this package, before anything was written. Errors of the cluster are a `SkerryError`. */
export class DeliveryError extends Error {
  override readonly name = 'DeliveryError';
  readonly code: DeliveryErrorCode;
  /** One line for each file that caused `INVALID`. */
  readonly details: readonly string[];

  constructor(code: DeliveryErrorCode, message: string, details: readonly string[] = []) {
    super(message);
    this.code = code;
    this.details = details;
  }
}

export function tooManyFiles(valueBytesMax: number): DeliveryError {
  return new DeliveryError(
    'TOO_MANY_FILES',
    `too many files for one prefix: the apply record would exceed ${valueBytesMax} bytes (limits.valueBytesMax). Split the directory into several prefixes`,
  );
}
