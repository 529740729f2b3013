import type { FrontEndHost, RunningFrontEnd } from '@skerry/api';
import {
  explainHeaderLimit,
  Http1Shutdown,
  listen,
  makeServer,
  Pipelines,
  type ListenAddress,
  type ServerTls,
} from '@skerry/sockets';
import { Handler } from './handler.ts';

export interface ConsulAddress extends ListenAddress {
  readonly tls: ServerTls | null;
}

/** Go's HTTP client keeps an idle connection for 90 seconds. If the node closed it first, a request could be lost. */
const idleMsMax = 120_000;

/** Serves Consul's HTTP API. Rejects if the port cannot be opened. */
export async function startConsul(host: FrontEndHost, address: ConsulAddress): Promise<RunningFrontEnd> {
  const { httpUnreadMs, connectionsMax } = host.limits();
  const handler = new Handler(host);
  const pipelines = new Pipelines({ unreadMsMax: httpUnreadMs, onCutOff: () => {} });
  const server = makeServer((request, response) => {
    pipelines
      .enter(request.socket, response)
      .then(() => handler.handle(request, response))
      .catch((error: unknown) => {
        host.logError(error);
        request.socket.destroy();
      });
  }, address.tls);
  explainHeaderLimit(server);
  server.keepAliveTimeout = idleMsMax;
  server.maxConnections = connectionsMax;
  const shutdown = new Http1Shutdown(server);
  const port = await listen(server, address);
  // Accepting a connection can fail, for example without free file descriptors. That must not stop the node.
  server.on('error', (error) => host.logError(error));
  return {
    port,
    drain: () => shutdown.begin(),
    isDrained: () => shutdown.isDrained,
    stop: () => new Promise((resolve) => server.close(() => resolve())),
    terminate: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}
