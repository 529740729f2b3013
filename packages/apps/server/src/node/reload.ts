import { isDeepStrictEqual } from 'node:util';
import type { LiveCertificates } from '@skerry/sockets';
import type { Logger } from 'pino';
import type { NodeAccess } from '@skerry/node';
import { describeConfig, type ServerConfig } from '../config/config.ts';
import { alwaysRequiresToken, exposureWarning } from '../config/exposure.ts';
import type { Origins } from '../network/origins.ts';

/** The components of a node that use reloadable settings. */
export interface ReloadTargets {
  /** Components read their limits from this object on each use, so a reload modifies it in place. */
  readonly config: ServerConfig;
  readonly log: Logger;
  /** Null if the node does not use TLS. */
  readonly certificates: LiveCertificates | null;
  readonly access: NodeAccess;
  readonly origins: Origins;
}

/** The names of changed settings. Members of a group have the form `clientLimits.pingMs`. */
export interface SettingChanges {
  /** The settings that were applied. */
  readonly taken: readonly string[];
  /** The settings that keep their old value until a restart. */
  readonly kept: readonly string[];
}

/**
 * Applies the reloadable settings that `read` returns, and logs the result. An invalid configuration changes nothing.
 */
export async function reload(parts: ReloadTargets, read: () => Promise<ServerConfig>): Promise<void> {
  const { config, log, certificates, access, origins } = parts;
  let next: ServerConfig;
  try {
    next = await read();
  } catch (error) {
    log.error(`cannot reload the settings, keeping the previous ones: ${(error as Error).message}`);
    return;
  }
  const { taken: applied, kept: needRestart } = applyReloadable(config, next);
  origins.allow(config.allowedOrigins, { trustsMachine: isUnsecured(config) });
  void certificates?.look();
  // Log this at `info` whatever the level is, so that a change of the level in either direction is confirmed.
  const text = applied.length === 0 ? 'settings reloaded: nothing changed' : `settings reloaded: ${applied.join(', ')}`;
  log.child({}, log.level === 'silent' ? {} : { level: 'info' }).info(text);
  log.level = config.logLevel;
  access.configure(config, log);
  if (needRestart.length > 0) log.warn(`these changed settings require a restart: ${needRestart.join(', ')}`);
  const exposed = exposureWarning(config, { hasRules: access.table.isOn });
  if (exposed !== null) log.warn(`INSECURE: ${exposed}`);
}

/** True if the settings ask for neither TLS nor tokens. Such a node also allows web pages from loopback addresses. */
export function isUnsecured(config: ServerConfig): boolean {
  return config.tlsCert === null && config.bootstrapToken === null && !alwaysRequiresToken(config);
}

/** Copies the reloadable settings from `next` into `config`, and reports all differences. */
export function applyReloadable(config: ServerConfig, next: ServerConfig): SettingChanges {
  const applied: string[] = [];
  const needRestart: string[] = [];
  const compare = (target: object, source: object, setting: Setting): void => {
    const { name, reloads, path = name } = setting;
    const value: unknown = Reflect.get(source, name);
    if (isDeepStrictEqual(Reflect.get(target, name), value)) return;
    (reloads ? applied : needRestart).push(path);
    if (reloads) Reflect.set(target, name, value);
  };
  for (const { field, reloads, parts } of describeConfig()) {
    if (parts.length === 0) compare(config, next, { name: field, reloads });
    for (const part of parts)
      compare(config[field] as object, next[field] as object, { ...part, path: `${field}.${part.name}` });
  }
  return { taken: applied, kept: needRestart };
}

interface Setting {
  readonly name: string;
  readonly reloads: boolean;
  /** The name to report. Default: `name`. */
  readonly path?: string;
}
