// Installs the test machine and builds its images. Each step is repeated only when its input has changed.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf, Program } from '../../support/harness/program.ts';
import { cache, Machine, repository, scripts } from './machine.ts';
import { blocksOf } from './manual.ts';

/** The first start downloads about 1 GiB, and builds Skerry in a container. */
export const firstStartMsMax: number = 45 * 60_000;

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');
const containerfile = read(repository, 'infra/containers/Containerfile');
export const { version } = JSON.parse(read(repository, 'package.json')) as { version: string };

/** The builds reach the packages with this machine's settings, which are only mounted. */
const podmanBuild = `podman build --pull=never --network=host -v /cache/settings/apt.conf:/etc/apt/apt.conf.d/99machine:ro`;
const npmMounts =
  '-v /cache/settings/npmrc:/root/.npmrc:ro -v /cache/settings/ca.pem:/run/ca.pem:ro -v /downloads:/src/.cache';

/** Starts a machine that has the images `skerry`, `shop`, `server` and `pause`. */
export async function startMachine(): Promise<Machine> {
  await runHere(join(scripts, 'install.sh'), cache);
  const installed = ['programs', 'node', 'debian'].map((part) => read(cache, `${part}.installed`));
  const bases = await step('bases', [...installed, read(scripts, 'stand-ins.Containerfile')], buildBases);
  const skerry = await step('skerry', [bases, ...sources()], buildSkerry);
  const shop = `${blocksOf('deploy.md', 'Install without Node.js', 'dockerfile')[0]}COPY shop.py /\nCMD ["python3", "/shop.py"]\n`;
  await step('shop', [skerry, shop, read(scripts, 'shop.py')], () => buildShop(shop));
  return Machine.start();
}

/** Runs `work` unless it has succeeded with the same inputs, and resolves to their digest. */
async function step(name: string, inputs: readonly string[], work: () => Promise<void>): Promise<string> {
  const digest = inputs.reduce((hash, input) => hash.update(input).update('\0'), createHash('sha256')).digest('hex');
  const file = join(cache, `${name}.built`);
  if (existsSync(file) && read(file) === digest) return digest;
  rmSync(file, { force: true });
  await work();
  writeFileSync(file, digest);
  return digest;
}

/** The names and contents of the files that the image and the archive are made from. */
function sources(): string[] {
  const unused = /^(?:docs|examples|test|infra\/helm)\/|\.(?:md|test\.ts)$|\/compose[^/]*$/;
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  return execFileSync('git', args, { cwd: repository, encoding: 'utf8' })
    .split('\0')
    .filter((file) => file !== '' && !unused.test(file) && existsSync(join(repository, file)))
    .toSorted()
    .flatMap((file) => [file, read(repository, file)]);
}

function buildBases(): Promise<void> {
  const names = {
    node: /^FROM (\S+)$/m.exec(containerfile)?.[1],
    python: 'docker.io/library/python:3.13-slim',
    pause: 'pause',
    server: 'server',
  };
  const file = '/src/test/integration/containers/machine/stand-ins.Containerfile';
  const builds = Object.entries(names).map(
    ([stage, name]) => `${podmanBuild} -f ${file} --target ${stage} -t ${name} /cache/node`,
  );
  return build(`podman import /cache/debian/root.tar localhost/debian\n${builds.join('\n')}`);
}

/** Runs the command in the Containerfile's first line. A directory replaces the stage that downloads sops. */
async function buildSkerry(): Promise<void> {
  const [, args = ''] = /^#.*podman build (.*)/.exec(containerfile) ?? [];
  await build(`install -D /cache/programs/conda/bin/sops sops/download/sops
    cd /src
    ${podmanBuild} ${npmMounts} --build-context sops=/files/sops ${args}
    podman tag skerry docker.io/library/skerry:latest docker.io/library/skerry:${version}`);
  await runHere('npm', 'run', 'pack', '--', '--only', 'archive', '--allow-unsupported-node');
  const unpack =
    'cd "$1" && rm -rf archive && mkdir archive && cp "$2"/*.tar.gz . && tar -xzf "$2"/*.tar.gz -C archive --strip-components=1';
  await runHere('sh', '-c', unpack, 'sh', cache, join(repository, 'dist', 'archive'));
}

function buildShop(file: string): Promise<void> {
  return build(`cp /cache/skerry-${version}-*.tar.gz /src/test/integration/containers/machine/shop.py .
    cat > Containerfile << 'END'\n${file}END
    ${podmanBuild} -t docker.io/library/shop .
    rm -f /images/kubernetes.tar
    podman save --multi-image-archive -o /images/kubernetes.tar docker.io/library/skerry:${version} docker.io/library/shop localhost/pause`);
}

async function build(script: string): Promise<void> {
  const machine = await Machine.start('build');
  try {
    await machine.run(`${script}\npodman image prune --force`);
  } finally {
    await machine.stop();
  }
}

/** Runs a command outside the machine, with this process's settings for packages. */
function runHere(...command: string[]): Promise<string> {
  const env = { NODE_ENV: undefined, NODE_EXTRA_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'] };
  return outputOf(new Program(command, { cwd: repository, env, isAttached: true }));
}
