import { messageOf } from '@skerry/base';
import { TimeoutError, type ConnectionOptions, type NatsConnection } from '@nats-io/transport-node';
import { connect } from './connect.ts';

/**
 * Opens connections, and detects the order of the TLS handshake. A NATS server normally sends its greeting first. With
 * `handshake_first` it waits for the handshake, so it looks silent. Starting with the handshake would detect the order sooner, but
 * would put a TLS error into the log of every ordinary server.
 */
export class NatsDialer {
  /** Shared by all servers, because the servers of a cluster usually have the same settings. */
  #handshakeFirst = false;

  async dial(options: ConnectionOptions): Promise<NatsConnection> {
    if (!options.tls) return connect(options);
    try {
      return await this.#attempt(options);
    } catch (error) {
      if (!this.#suggestsOtherOrder(error)) throw error;
      this.#handshakeFirst = !this.#handshakeFirst;
      // The server may be down, so try the other servers before waiting for a second timeout on this one.
      if (error instanceof TimeoutError) throw error;
      return this.#attempt(options).catch((second: unknown) => {
        if (!this.#suggestsOtherOrder(second)) throw second;
        this.#handshakeFirst = false;
        throw isPlainGreeting(second) ? error : second;
      });
    }
  }

  #attempt(options: ConnectionOptions): Promise<NatsConnection> {
    return connect({ ...options, tls: { ...options.tls, handshakeFirst: this.#handshakeFirst } });
  }

  #suggestsOtherOrder(error: unknown): boolean {
    return this.#handshakeFirst ? isPlainGreeting(error) : error instanceof TimeoutError || isSilentClose(error);
  }
}

/** OpenSSL reports this when it reads the text `INFO` as a TLS record. */
function isPlainGreeting(error: unknown): boolean {
  return /wrong version number|packet length too long/.test(messageOf(error));
}

/** The library reports this when the server closes the connection without sending anything. */
export function isSilentClose(error: unknown): boolean {
  return messageOf(error).includes('undefined error');
}
