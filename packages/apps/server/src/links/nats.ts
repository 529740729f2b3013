import { nodeId, regionId } from '@skerry/base';
import { NatsLink, readCredentials } from '@skerry/link-nats';
import { ConfigError, type ServerConfig } from '../config/config.ts';
import type { MakeLink } from './node-link.ts';

/** Throws {@link ConfigError} if the credentials file is unusable, so that the node fails at startup. */
export function checkNatsCredentials({ natsCredentialsFile }: ServerConfig): void {
  try {
    if (natsCredentialsFile !== null) readCredentials(natsCredentialsFile);
  } catch (error) {
    throw new ConfigError([`natsCredentialsFile: ${(error as Error).message}`]);
  }
}

/** Creates a link between regions over NATS. It dials the NATS servers and accepts no inbound connections. */
export const makeNatsLink: MakeLink = (config, events, log, certificates) => {
  const link = new NatsLink({
    cluster: config.cluster,
    region: regionId(config.region),
    node: nodeId(config.node),
    servers: config.natsServers,
    tls: () => certificates?.current ?? null,
    credentialsFile: config.natsCredentialsFile,
    limits: { streamBytesMax: config.natsStreamBytesMax },
    events,
    log,
  });
  return {
    link,
    upgrade: null,
    refusals: () => new Map(),
    // NATS has no connection between two regions that could be closed with a reason.
    reportRejection: () => {},
    removedBy: () => link.removedBy(),
    via: (region) => link.via(region),
    nats: () => link.status(),
    error: () => link.error(),
    warnings: () => link.streamProblems().map((problem) => ({ ...problem, title: 'A NATS stream is unavailable' })),
    terminate: () => link.terminate(),
  };
};
