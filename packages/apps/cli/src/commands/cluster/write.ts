import { randomBytes } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { assertPresent } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { nodeUri } from '@skerry/sockets';
import { readBinaryFile, settingsBytesMax } from '../../shared/base/text-file.ts';
import { issue } from '../certs/authority.ts';
import { authorityFiles, filesOf } from '../certs/files.ts';
import {
  existingAuthority,
  makeCertificates,
  requireLifetime,
  requireTrusted,
  writeCertificate,
} from '../certs/folder.ts';
import type { ClusterChange } from './change.ts';
import {
  hostList,
  inheritedSettings,
  natsCredentialsName,
  nodeSettings,
  operatorProfile,
  serviceUnit,
  withChange,
} from './contents.ts';
import { natsConfig, natsConfigName, natsPermissionsName, withServersOf } from './nats-config.ts';
import { clusterPaths, type ClusterPaths } from '../certs/paths.ts';
import { natsServersOf, nodesOf, serversOf, type ClusterPlan, type PlannedServer } from './plan.ts';
import { readJson, readText } from './read.ts';

/** The bundler redirects these paths to its own copies of the directories. */
const templates = new URL('../../../../../../infra/systemd/', import.meta.url);
const natsSamples = new URL('../../../../../../infra/nats/', import.meta.url);

const secretFile = { mode: 0o600 };
const privateDirectory = { mode: 0o700 };
const script = { mode: 0o755 };

/** Creates the directory of a new cluster. It either writes all files, or leaves nothing behind. */
export async function writeCluster(plan: ClusterPlan, paths: ClusterPaths, days: number): Promise<void> {
  createRoot(paths.root);
  try {
    // The directory is full of secrets, and is likely to be created inside a repository.
    writeFileSync(join(paths.root, '.gitignore'), '*\n');
    const token = randomBytes(24).toString('hex');
    await makeCertificates({ folder: paths.authority, nodes: [], clients: [], days });
    copyFileSync(authorityFiles(paths.authority).cert, paths.caCertificate);
    await writeServers(plan, paths, {
      servers: serversOf(plan),
      settingsOf: (node) => nodeSettings(plan, node, token),
      caFile: paths.caCertificate,
      authority: paths.authority,
      days,
    });
    writeFileSync(paths.profile, jsonFile(operatorProfile(plan, basename(paths.caCertificate), token)), secretFile);
    writeFileSync(paths.hosts, hostList(serversOf(plan)));
    writeFileSync(paths.deployScript, template('deploy.sh'), script);
  } catch (error) {
    rmSync(paths.root, { recursive: true, force: true });
    throw error;
  }
}

/** Changes the directory of an existing cluster. It prepares all files elsewhere, so that a failure there changes nothing. */
export async function writeChange(change: ClusterChange, paths: ClusterPaths, signing: Signing): Promise<void> {
  const { before, after, added, removed } = change;
  const modelOf = (region?: string): string => {
    const nodes = nodesOf(before);
    return paths.node(assertPresent(nodes.find((node) => node.region === region) ?? nodes[0], 'a node').name);
  };
  const staged = clusterPaths(mkdtempSync(join(paths.root, '.staged-')));
  try {
    await writeServers(after, staged, {
      ...signing,
      servers: added,
      settingsOf: (node) => inheritedSettings(after, node, readJson(join(modelOf(node.region), 'node.json'))),
      // While the CA is rotated, this file has both the old and the new one.
      caFile: authorityFiles(modelOf()).cert,
    });
    writeUpdates(change, paths, staged);
    for (const file of readdirSync(staged.root, { recursive: true, encoding: 'utf8' })) {
      const [from, to] = [join(staged.root, file), join(paths.root, file)];
      if (statSync(from).isDirectory()) mkdirSync(to, { ...privateDirectory, recursive: true });
      else renameSync(from, to);
    }
    for (const server of removed) {
      mkdirSync(paths.removed, { ...privateDirectory, recursive: true });
      renameSync(directoryOf(before, server, paths), join(paths.removed, server.name));
    }
  } finally {
    rmSync(staged.root, { recursive: true, force: true });
  }
}

/** Writes the new versions of the existing files to `staged`. */
function writeUpdates(
  { before, after, added, removed }: ClusterChange,
  paths: ClusterPaths,
  staged: ClusterPaths,
): void {
  for (const server of serversOf(after)) {
    const old = serversOf(before).find(({ name }) => name === server.name);
    if (old === undefined) continue;
    const [from, to] = [directoryOf(after, server, paths), directoryOf(after, server, staged)];
    // The script of Skerry 0.8 would reload a NATS server whose gateways have changed.
    writeInstallScript(to);
    if (nodesOf(after).includes(server)) {
      const current = readJson(join(from, 'node.json'));
      const settings = withChange(current, nodeSettings(before, old, ''), nodeSettings(after, server, ''));
      writeFileSync(join(to, 'node.json'), jsonFile(settings), secretFile);
    } else {
      writeFileSync(
        join(to, natsConfigName),
        withServersOf(after, server, readText(join(from, natsConfigName))),
        secretFile,
      );
    }
  }
  const profile = existsSync(paths.profile) ? readJson(paths.profile) : {};
  if ('regions' in profile) {
    const updated = withChange(profile, operatorProfile(before, '', ''), operatorProfile(after, '', ''));
    writeFileSync(staged.profile, jsonFile(updated), secretFile);
  }
  const lines = readText(paths.hosts).split('\n');
  const kept = lines.filter((line) => !removed.some(({ name }) => name === line.trim().split(/\s/)[0]));
  writeFileSync(staged.hosts, hostList(added, kept.join('\n')));
}

function directoryOf(plan: ClusterPlan, server: PlannedServer, paths: ClusterPaths): string {
  return natsServersOf(plan).includes(server) ? paths.natsServer(server.name) : paths.node(server.name);
}

/** Fails if the path exists, so everything below it belongs to this run and is safe to remove. */
function createRoot(root: string): void {
  try {
    mkdirSync(root, privateDirectory);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST')
      throw new CliError(
        `${root} already exists, and is not from skerry cluster init, so nothing was written. Name a new directory`,
      );
    throw new CliError(`cannot create ${root}: ${code === 'ENOENT' ? `${dirname(root)} does not exist` : message}`);
  }
}

interface Signing {
  /** The directory with the CA's key. */
  readonly authority: string;
  readonly days: number;
}

interface NewServers extends Signing {
  readonly servers: readonly PlannedServer[];
  readonly settingsOf: (node: PlannedServer) => object;
  /** The CAs that the servers trust. */
  readonly caFile: string;
}

/** Creates the directory of each new server. */
async function writeServers(plan: ClusterPlan, paths: ClusterPaths, request: NewServers): Promise<void> {
  const { servers, caFile, days } = request;
  // A removal needs no CA, which may be offline.
  if (servers.length === 0) return;
  const authority = existingAuthority(request.authority);
  requireTrusted(caFile, authority, request.authority);
  requireLifetime(authority, request.authority, days);
  // Each file is read once, because it may be a pipe.
  const credentialFiles = new Set(plan.regions.flatMap(({ nats }) => nats?.credentialsFile ?? []));
  const credentialsIn = new Map(Array.from(credentialFiles, (file) => [file, readNatsCredentials(file)]));
  for (const server of servers) {
    const { name, region, address, service } = server;
    const directory = directoryOf(plan, server, paths);
    const write = (file: string, content: string | Uint8Array, options = {}): void =>
      writeFileSync(join(directory, file), content, options);
    const isNode = nodesOf(plan).includes(server);
    writeInstallScript(directory);
    write(`${service}.service`, serviceUnit(template(isNode ? 'skerry.service' : 'skerry-nats.service'), server));
    if (isNode) {
      write('node.json', jsonFile(request.settingsOf(server)), secretFile);
      const credentials = credentialsIn.get(
        plan.regions.find((each) => each.name === region)?.nats?.credentialsFile ?? '',
      );
      if (credentials !== undefined) write(natsCredentialsName, credentials, secretFile);
    } else {
      write(
        natsConfigName,
        natsConfig(plan, server, assertPresent(plan.natsPasswords, 'the passwords of NATS')),
        secretFile,
      );
      write(natsPermissionsName, readFileSync(new URL(natsPermissionsName, natsSamples)));
    }
    // A NATS server's certificate names no node, so that no node accepts it as a peer.
    const uri = isNode ? nodeUri({ cluster: plan.cluster, region, node: name }) : null;
    const files = filesOf(directory, name);
    copyFileSync(caFile, files.ca);
    writeCertificate(files, await issue(authority, { name, hosts: [address.host], uri, days }));
  }
}

function writeInstallScript(directory: string): void {
  mkdirSync(directory, { ...privateDirectory, recursive: true });
  writeFileSync(join(directory, 'install.sh'), template('install.sh'), script);
}

function readNatsCredentials(file: string): Uint8Array {
  try {
    const bytes = readBinaryFile(file, settingsBytesMax);
    if (bytes.length === 0) throw new Error('the file is empty');
    return bytes;
  } catch (error) {
    throw new CliError(`cannot read the NATS credentials in ${file}: ${(error as Error).message}`);
  }
}

function template(name: string): string {
  return readFileSync(new URL(name, templates), 'utf8');
}

function jsonFile(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
