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
export { currentClusterVersion } from './config/cluster-version.ts';
export { MergeError } from '@skerry/replica';
export { BackupMerge, type MergedBackup } from './admin/backup-merge.ts';
export { exitCodes, defaultClientLimits, type Fatal, type ClientLimits } from '@skerry/node';
export { defaultPeerLimits, type PeerLimits } from './config/limits.ts';
export { startServer, type RunningServer, type ServerEvents, type RecoveryMode } from './server.ts';
