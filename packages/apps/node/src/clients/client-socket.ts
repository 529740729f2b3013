/** The part of a WebSocket that a connection uses. */
export interface ClientSocket {
  readonly readyState: number;
  readonly OPEN: number;
  /** Bytes that have not been written to the kernel yet. */
  readonly bufferedAmount: number;
  /** Calls `onWritten` once the kernel has accepted the data. `fin` marks the last fragment of a message. */
  send(data: Uint8Array, options: { readonly binary: boolean; readonly fin: boolean }, onWritten: () => void): void;
  /**
   * Sends an unfragmented message of less than 64 KiB, with no completion callback. `data` may be sent to other sockets
   * too.
   */
  sendShort?(data: Uint8Array): void;
  ping(): void;
  /** Stops reading from the socket. */
  pause(): void;
  resume(): void;
  close(code: number, reason: string): void;
  terminate(): void;
  on(event: 'message', listener: (data: unknown, isBinary: boolean) => void): void;
  on(event: 'pong' | 'close', listener: () => void): void;
  on(event: 'error', listener: (error: Error & { readonly code?: string }) => void): void;
}
