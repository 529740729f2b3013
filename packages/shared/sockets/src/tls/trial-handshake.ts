import { Duplex } from 'node:stream';
import { connect, createServer, type TLSSocket } from 'node:tls';
import type { Certificates } from './certificates.ts';

/** OpenSSL's error code for each role in which a peer with the same CAs would reject the certificate; null where it is accepted. */
export interface Rejections {
  readonly asServer: string | null;
  readonly asClient: string | null;
}

/** Runs a mutual TLS handshake in memory, with these certificates on both sides. Rejects if it cannot complete at all. */
export async function trialHandshake({ ca, cert, key }: Certificates): Promise<Rejections> {
  const options = { ca, cert, key, rejectUnauthorized: false };
  const server = createServer({ ...options, requestCert: true });
  const [serverEnd, clientEnd] = connectedStreams();
  const client = connect({ ...options, socket: clientEnd, checkServerIdentity: () => undefined });
  try {
    const accepted = await new Promise<TLSSocket>((resolve, reject) => {
      client.on('error', reject);
      server.on('tlsClientError', reject);
      server.on('secureConnection', (socket) => resolve(socket.on('error', reject)));
      server.emit('connection', serverEnd);
    });
    return { asServer: rejectionOf(client), asClient: rejectionOf(accepted) };
  } finally {
    client.destroy();
    serverEnd.destroy();
  }
}

/** Replaces `stream.duplexPair`, which Node.js 22 lacks before 22.6. A handshake is too small to need backpressure. */
function connectedStreams(): readonly [Duplex, Duplex] {
  const writingTo = (other: 0 | 1): Duplex =>
    new Duplex({
      read: () => {},
      write: (chunk: Buffer, _encoding, done) => {
        // TLS must not receive the response while it is still writing.
        process.nextTick(() => {
          ends[other].push(chunk);
          done();
        });
      },
    });
  const ends = [writingTo(1), writingTo(0)] as const;
  return ends;
}

function rejectionOf(verifier: TLSSocket): string | null {
  return verifier.authorized ? null : String(verifier.authorizationError);
}
