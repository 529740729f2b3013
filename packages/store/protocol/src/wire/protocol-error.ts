import { errorTable, type ErrorCode } from '@skerry/api';

/** An unrecoverable error in a frame or a handshake. The connection is closed with this code as the reason. */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError';
  readonly code: ErrorCode;
  readonly detail: string;

  constructor(code: ErrorCode, detail: string) {
    super(`${code}: ${errorTable[code].text} (${detail})`);
    this.code = code;
    this.detail = detail;
  }
}
