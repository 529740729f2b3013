import { readFileSync } from 'node:fs';
import { checkServerIdentity, rootCertificates, type ConnectionOptions as TlsConnectionOptions } from 'node:tls';
import type { ConnectionOptions } from '@nats-io/transport-node';
import { usesTls } from '@skerry/base';

/** Certificates in PEM. */
export interface NatsTls {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/**
 * Converts a server address to the library's connection options. The address is `nats://host:port` or
 * `tls://host:port`, optionally with `user:password@` or `token@` before the host. Special characters in credentials
 * should be percent-encoded, as in any URL, but unencoded ones are accepted where they are unambiguous.
 */
export function connectionTo(
  server: string,
  tls: NatsTls | null = null,
): Pick<ConnectionOptions, 'servers' | 'tls' | 'user' | 'pass' | 'token'> {
  const rest = server.replace(/^\w+:\/\//, '');
  // Split at the last @, because a password may contain one but a host cannot.
  const at = rest.lastIndexOf('@');
  const servers = rest.slice(at + 1);
  return {
    servers,
    // With `tls` set, the library rejects a server without TLS or with an invalid certificate. With nats://, it uses
    // TLS only if the server offers it.
    ...(usesTls(server) ? { tls: { ...checkedAs(servers), ...(tls && { ...tls, ca: withKnown(tls.ca) }) } } : {}),
    ...(at < 0 ? {} : credentialsOf(rest.slice(0, at))),
  };
}

/**
 * Checks the certificate against the server's actual host. For an IP address, the library would make Node check it
 * against "localhost". The library passes unknown options, such as this one, to Node.
 */
function checkedAs(server: string): Pick<TlsConnectionOptions, 'checkServerIdentity'> {
  const host = server.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
  return {
    checkServerIdentity: (_, certificate) => {
      if (checkServerIdentity(host, certificate) === undefined) return undefined;
      const names = [...(certificate.subjectaltname ?? '').matchAll(/(?:DNS|IP Address):([^,]+)/g)].map(
        ([, name]) => name,
      );
      return new Error(`the certificate of the NATS server is for ${names.join(', ') || 'no host'}, not for ${host}`);
    },
  };
}

/** Adds Node's root CAs and those of `NODE_EXTRA_CA_CERTS`, because Node trusts no other CA once `ca` is set. */
function withKnown(ca: string): string {
  const extra = process.env['NODE_EXTRA_CA_CERTS'];
  return [ca, ...rootCertificates, ...(extra === undefined ? [] : [readFileSync(extra, 'utf8')])].join('\n');
}

/** Removes the credentials from an address, so that it can be logged or displayed. */
export function withoutCredentials(server: string): string {
  return server.replace(/^(\w+:\/\/)?.*@/s, '$1');
}

function credentialsOf(text: string): Pick<ConnectionOptions, 'user' | 'pass' | 'token'> {
  const colon = text.indexOf(':');
  if (colon < 0) return { token: decoded(text) };
  return { user: decoded(text.slice(0, colon)), pass: decoded(text.slice(colon + 1)) };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // The text has a % that is not a valid escape, so use it literally.
    return text;
  }
}
