import { randomBytes } from 'node:crypto';
import { copyFileSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { CliError } from '@skerry/processes';
import { readBinaryFile, settingsBytesMax } from '../../shared/base/text-file.ts';
import { authorityFiles, filesOf } from '../certs/files.ts';
import { makeCertificates } from '../certs/folder.ts';
import { hostList, natsCredentialsName, nodeSettings, operatorProfile, serviceUnit } from './contents.ts';
import { natsConfig, natsConfigName, natsPermissionsName } from './nats-config.ts';
import type { ClusterPaths } from '../certs/paths.ts';
import { natsServersOf, nodesOf, type ClusterPlan, type PlannedServer } from './plan.ts';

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
    writeNodes(plan, paths, token);
    writeNatsServers(plan, paths);
    await writeCertificates(plan, paths, days);
    writeFileSync(paths.profile, jsonFile(operatorProfile(plan, basename(paths.caCertificate), token)), secretFile);
    writeFileSync(paths.hosts, hostList(plan));
    writeFileSync(paths.deployScript, template('deploy.sh'), script);
  } catch (error) {
    rmSync(paths.root, { recursive: true, force: true });
    throw error;
  }
}

/** Fails if the path exists, so everything below it belongs to this run and is safe to remove. */
function createRoot(root: string): void {
  try {
    mkdirSync(root, privateDirectory);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST') throw new CliError(`${root} already exists, so nothing was written. Name a new directory`);
    throw new CliError(`cannot create ${root}: ${code === 'ENOENT' ? `${dirname(root)} does not exist` : message}`);
  }
}

function writeNodes(plan: ClusterPlan, paths: ClusterPaths, token: string): void {
  // Each file is read once, because it may be a pipe.
  const credentialFiles = new Set(plan.regions.flatMap(({ nats }) => nats?.credentialsFile ?? []));
  const credentialsIn = new Map(Array.from(credentialFiles, (file) => [file, readNatsCredentials(file)]));
  for (const { nodes, nats } of plan.regions) {
    const credentials = credentialsIn.get(nats?.credentialsFile ?? '');
    for (const node of nodes) {
      const directory = paths.node(node.name);
      writeService(directory, node, 'skerry.service');
      writeFileSync(join(directory, 'node.json'), jsonFile(nodeSettings(plan, node, token)), secretFile);
      if (credentials !== undefined) writeFileSync(join(directory, natsCredentialsName), credentials, secretFile);
    }
  }
}

function writeNatsServers(plan: ClusterPlan, paths: ClusterPaths): void {
  if (plan.natsPasswords === null) return;
  const permissions = readFileSync(new URL(natsPermissionsName, natsSamples));
  for (const server of natsServersOf(plan)) {
    const directory = paths.natsServer(server.name);
    writeService(directory, server, 'skerry-nats.service');
    writeFileSync(join(directory, natsConfigName), natsConfig(plan, server, plan.natsPasswords), secretFile);
    writeFileSync(join(directory, natsPermissionsName), permissions);
  }
}

/** Creates a server's directory, with its unit and the script that installs it. */
function writeService(directory: string, server: PlannedServer, unit: string): void {
  mkdirSync(directory, { ...privateDirectory, recursive: true });
  writeFileSync(join(directory, `${server.service}.service`), serviceUnit(template(unit), server));
  writeFileSync(join(directory, 'install.sh'), template('install.sh'), script);
}

async function writeCertificates(plan: ClusterPlan, paths: ClusterPaths, days: number): Promise<void> {
  const { cluster } = plan;
  const nodes = nodesOf(plan).map(({ name, region, address }) => ({
    cluster,
    region,
    node: name,
    hosts: [address.host],
  }));
  const servers = natsServersOf(plan).map(({ name, address }) => ({ name, hosts: [address.host] }));
  await makeCertificates({ folder: paths.authority, nodes, servers, clients: [], days });
  copyFileSync(authorityFiles(paths.authority).cert, paths.caCertificate);
  const move = (name: string, directory: string): void => {
    const [from, to] = [filesOf(paths.authority, name), filesOf(directory, name)];
    copyFileSync(from.ca, to.ca);
    renameSync(from.cert, to.cert);
    renameSync(from.key, to.key);
  };
  for (const { node } of nodes) move(node, paths.node(node));
  for (const { name } of servers) move(name, paths.natsServer(name));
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

function jsonFile(value: object): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
