import type { Logger } from 'pino';
import { systemRuntime, type AccessParts } from '@skerry/node';
import { fetchKeys } from '../access/issuer-discovery.ts';
import type { ServerConfig } from '../config/config.ts';
import { WorkerValidator } from '../delivery/checks/schemas/validator/worker-validator.ts';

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
