import { messageOf, usesTls } from '@skerry/base';
import { TimeoutError } from '@nats-io/transport-node';
import { isSilentClose } from './dialer.ts';

const unknownAuthority: ReadonlySet<string> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

/** Describes why connecting to `server` failed. For certificate errors, it includes the remedy. */
export function refusalOf(error: unknown, server: string): string {
  const reason = messageOf(error);
  const { code = '' } = error as NodeJS.ErrnoException;
  if (unknownAuthority.has(code))
    return `the certificate of the NATS server is signed by an unknown certificate authority: add the CA to tlsCa or NODE_EXTRA_CA_CERTS (${reason})`;
  // The TLS alert can be lost when the server closes the connection, so a reset is also treated as a possible
  // rejection.
  if (/alert (bad certificate|certificate required|unknown ca|handshake failure)/.test(reason))
    return 'the NATS server does not trust the certificate of this node: check tlsCert';
  if (usesTls(server) && (code === 'ECONNRESET' || code === 'EPIPE'))
    return `the NATS server closed the connection, possibly because it does not trust the certificate of this node: check tlsCert (${reason})`;
  if (error instanceof TimeoutError || isSilentClose(error))
    return `the NATS server did not respond${server.startsWith('tls:') ? '' : '; if it has handshake_first, use tls://'}`;
  return reason;
}
