export type { ClientSocket } from './clients/client-socket.ts';
export { ClientConnection, type ConnectionHost } from './clients/connection.ts';
export { MembersView } from './clients/members.ts';
export { AppliedPositionsTracker } from './clients/seen.ts';
export {
  ConfigError,
  describeConfig,
  loadConfig,
  serverConfigSchema,
  type ConfigDescription,
  type ConfigFieldKind,
  type ConfigSources,
  type LinkKind,
  type LogLevel,
  type PeerAddress,
  type RegionAddress,
  type ServerConfig,
} from './config/config.ts';
export { exitCodes, type Fatal } from './runtime/fatal.ts';
export { defaultClientLimits, defaultPeerLimits, type ClientLimits, type PeerLimits } from './config/limits.ts';
export { OpenRequests } from './requests/requests.ts';
export { startServer, type RunningServer, type ServerEvents, type RecoveryMode } from './server.ts';
