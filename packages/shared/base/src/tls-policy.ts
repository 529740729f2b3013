/* The rule that a caller which was given only TLS addresses sends no credential without TLS (I17). */
import { usesTls, withoutCredentials } from './address.ts';

type Warn = (message: string) => void;

/** Decides which advertised addresses a caller may use. */
export interface TlsPolicy {
  /** False if the caller must skip the address. The first refusal is reported as a warning. */
  readonly allows: (address: string) => boolean;
  /** The caller's own endpoints, through which it may still reach a node whose addresses it skips. */
  readonly endpoints?: readonly string[];
}

interface TlsPolicyOptions {
  readonly warn: Warn;
  /** The caller's certificates. Having them suggests that it expects every endpoint to use TLS. */
  readonly tls?: { readonly ca?: unknown; readonly cert?: unknown } | undefined;
  /** Accepts an endpoint without TLS although the caller has certificates. */
  readonly allowPlaintext?: boolean | undefined;
}

export const anyAddress: TlsPolicy = { allows: () => true };

/**
 * The policy of a caller that was given these endpoints. By listing one plaintext endpoint, it accepts all others.
 * Throws a `TypeError` for such an endpoint if the caller has certificates.
 */
export function tlsPolicyOf(endpoints: readonly string[], { warn, tls, allowPlaintext }: TlsPolicyOptions): TlsPolicy {
  const plaintext = endpoints.find((endpoint) => !usesTls(endpoint));
  if (plaintext === undefined) return { ...tlsOnly(onceFor(warn, endpoints.join())), endpoints };
  if ((tls?.ca || tls?.cert) && allowPlaintext !== true)
    throw new TypeError(
      `the endpoint ${withoutCredentials(plaintext)} does not use TLS, although certificates are set, so tokens and data ` +
        'would travel in clear text. Nothing was sent. Use a wss:// endpoint, or accept the risk with allowPlaintext ' +
        '(--allow-plaintext in the CLI)',
    );
  return anyAddress;
}

export function tlsOnly(warn: Warn): TlsPolicy {
  let hasWarned = false;
  return {
    allows: (address) => {
      if (usesTls(address)) return true;
      if (hasWarned) return false;
      hasWarned = true;
      warn(
        `Skipping ${withoutCredentials(address)} and all other advertised addresses without TLS, also for failover, ` +
          'because tokens would travel in clear text. Let the nodes advertise wss:// and https:// addresses, or list a ' +
          'TLS endpoint for each node: see docs/security.md#plaintext-addresses.',
      );
      return false;
    },
  };
}

/** The lists of endpoints about which each listener has been warned. An application may connect for each task. */
const warned = /* @__PURE__ */ new WeakMap<Warn, Set<string>>();
const warningsMax = 100;

function onceFor(warn: Warn, endpoints: string): Warn {
  return (message) => {
    const known = warned.get(warn) ?? new Set();
    if (known.has(endpoints) || known.size >= warningsMax) return;
    warned.set(warn, known.add(endpoints));
    warn(message);
  };
}
