/** Why a dial failed, for a log or an error message. */
export function dialFailure(error: Error, url: string | URL): string {
  // A host with several addresses fails with one error for each, and no message of its own.
  if (error instanceof AggregateError) return (error.errors as Error[]).map(({ message }) => message).join('; ');
  return tlsFailure(error, url) ?? error.message;
}

/** Describes a TLS error and how to fix it. Returns null if the error is not about TLS. */
export function tlsFailure(error: unknown, url: string | URL): string | null {
  if (!URL.canParse(String(url))) return null;
  const { code = '', message } = error as NodeJS.ErrnoException;
  const { host } = new URL(url);
  if (/wrong version number|packet length too long|http request/i.test(message))
    return `${host} does not use TLS: use ws:// or http://`;
  if (/certificate required|handshake failure|unknown ca|bad certificate/i.test(message))
    return `${host} requires a trusted client certificate: set tls.cert and tls.key, or --tls-cert and --tls-key`;
  switch (code) {
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'CERT_SIGNATURE_FAILURE':
      return `the certificate of ${host} is signed by an unknown certificate authority: specify the CA with tls.ca or --tls-ca`;
    case 'CERT_HAS_EXPIRED':
      return `the certificate of ${host} has expired`;
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      return `the certificate of ${host} was issued for a different host: ${message.replace(/^.*?altnames: ?/, '')}`;
    default:
      return null;
  }
}
