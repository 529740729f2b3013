import type { Logger } from 'pino';
import { systemRuntime, type AccessParts, quote, keySetSchema, type IssuerRecord, type SigningKey } from '@skerry/node';
import { jsonOrNull, usesTls } from '@skerry/base';
import { isProtectedUrl } from '@skerry/protocol';
import { download, type ProxySettings } from '@skerry/sockets';
import type { ServerConfig } from '../config/config.ts';
import { WorkerValidator } from '../delivery/checks/schemas/validator/worker-validator.ts';

const limits = { timeoutMs: 3_000, bytesMax: 512 * 1_024 };

/** What a server's node enforces its rules with: real clocks, worker processes, and HTTP requests to issuers. */
export function accessPartsOf(config: ServerConfig, log: Logger): AccessParts {
  return {
    runtime: systemRuntime,
    log,
    validator: new WorkerValidator(config.clientLimits),
    fetchKeys: (issuer, signal) => {
      // A reload changes these settings in place.
      const { issuerProxy: url, issuerProxyBypass: bypass } = config;
      return fetchKeys(issuer, signal, url === null ? null : { url, bypass });
    },
  };
}

/** Fetches an issuer's keys from the address in its OpenID Connect discovery document. The error names the address that failed. */
export async function fetchKeys(
  { url, ca }: IssuerRecord,
  signal: AbortSignal,
  proxy: ProxySettings | null = null,
): Promise<readonly SigningKey[]> {
  const read = async (address: string): Promise<Readonly<Record<string, unknown>>> => {
    const bytes = await download(address, { ...limits, ca, proxy, signal }).catch((error: unknown) => {
      throw new Error(`${address}: ${(error as Error).message}`);
    });
    const json = jsonOrNull(bytes);
    if (typeof json !== 'object' || json === null) throw new Error(`${address}: the response is not a JSON object`);
    return json as Record<string, unknown>;
  };
  const discovery = `${url.replace(/\/$/, '')}/.well-known/openid-configuration`;
  const { issuer, jwks_uri: address } = await read(discovery);
  if (issuer !== url) throw new Error(`${discovery}: the issuer is ${quote(issuer)}; the URL must be exactly that`);
  // A remote provider must not direct the node to a plaintext port of the node's own machine.
  if (typeof address !== 'string' || !isProtectedUrl(address) || (usesTls(url) && !usesTls(address)))
    throw new Error(`${discovery}: jwks_uri must be an https:// URL, but it is ${quote(address)}`);
  const { data, error } = keySetSchema.safeParse(await read(address));
  if (data === undefined) throw new Error(`${address}: invalid key set: ${error.issues[0]?.message}`);
  return data.keys;
}
