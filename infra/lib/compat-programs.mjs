import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from './process.mjs';

/**
 * An outside program or library that the tests in `test/compat` use.
 * @typedef {object} CompatProgram
 * @property {string} name
 * @property {string} version
 * @property {'conda-forge' | 'Go' | 'PyPI'} source
 * @property {string} package
 * @property {string} [module] The directory of the Go module that pins the package. Without it, `go install` fetches the version.
 * @property {boolean} [isGoTest] The program is the test binary of the package.
 * @property {boolean} [isLibrary] The package is a Python library, which has no executable.
 */

const etcdModule = 'test/compat/etcd/go';

/** @type {readonly CompatProgram[]} */
export const compatPrograms = [
  { name: 'etcd', version: '3.7.4', source: 'Go', module: etcdModule, package: './cmd/etcd' },
  { name: 'etcdctl', version: '3.7.4', source: 'Go', module: etcdModule, package: 'go.etcd.io/etcd/etcdctl/v3' },
  { name: 'etcd-differential', version: '3.7.4', source: 'Go', module: etcdModule, package: './cmd/differential' },
  {
    name: 'etcd-linearizability',
    version: '3.7.4',
    source: 'Go',
    module: etcdModule,
    package: './cmd/linearizability',
  },
  {
    name: 'etcd-linearizability-test',
    version: '3.7.4',
    source: 'Go',
    module: etcdModule,
    package: './cmd/linearizability',
    isGoTest: true,
  },
  { name: 'etcd-writers', version: '3.7.4', source: 'Go', module: etcdModule, package: './cmd/writers' },
  { name: 'etcd-load', version: '3.7.4', source: 'Go', module: 'test/bench/go-generator', package: '.' },
  {
    name: 'kubernetes-storage',
    version: '0.37.2',
    source: 'Go',
    module: etcdModule,
    package: './cmd/kubernetes-storage',
  },
  { name: 'coredns', version: '1.14.7', source: 'Go', module: 'test/compat/clients/coredns', package: '.' },
  { name: 'viper', version: '1.21.0', source: 'Go', module: 'test/compat/clients/viper', package: '.' },
  { name: 'consul-template', version: '0.41.1', source: 'Go', package: 'github.com/hashicorp/consul-template' },
  // Later versions of the Consul server are not open source.
  { name: 'consul', version: '1.7.3', source: 'conda-forge', package: 'consul' },
  { name: 'nginx', version: '1.30.0', source: 'conda-forge', package: 'nginx' },
  { name: 'traefik', version: '3.7.1', source: 'conda-forge', package: 'traefik' },
  { name: 'tofu', version: '1.11.5', source: 'conda-forge', package: 'opentofu' },
  { name: 'kube-apiserver', version: '1.34.3', source: 'conda-forge', package: 'kubernetes-server' },
  { name: 'postgres', version: '15', source: 'conda-forge', package: 'postgresql' },
  { name: 'patroni', version: '4.1.5', source: 'PyPI', package: 'patroni[etcd3,consul,psycopg3]' },
  { name: 'etcd3gw', version: '2.7.0', source: 'PyPI', package: 'etcd3gw', isLibrary: true },
  { name: 'aetcd', version: '1.0.0', source: 'PyPI', package: 'aetcd', isLibrary: true },
  { name: 'watchdog', version: '7.1.1', source: 'PyPI', package: 'watchdog', isLibrary: true },
  {
    name: 'openfeature_provider_flagd',
    version: '0.6.1',
    source: 'PyPI',
    package: 'openfeature-provider-flagd',
    isLibrary: true,
  },
];

const compatDirectory = join(cacheDirectory, 'compat');

/** The installation prefix of each source. Executables are in its `bin`. */
export const compatPrefixes = {
  'conda-forge': join(compatDirectory, 'conda'),
  Go: compatDirectory,
  PyPI: join(compatDirectory, 'python'),
};

/** @param {string} name */
export function compatProgram(name) {
  const found = compatPrograms.find((program) => program.name === name);
  if (found === undefined) throw new Error(`${name} is not listed in infra/lib/compat-programs.mjs`);
  return found;
}

/**
 * The program's executable. For a library, it is the interpreter that can import it.
 * @param {CompatProgram} program
 */
export function executableOf({ name, source, isLibrary }) {
  return join(compatPrefixes[source], 'bin', isLibrary ? 'python' : name);
}

/**
 * Whether the pinned version is installed. For a Go program, only the next build can tell whether it is current.
 * @param {CompatProgram} program
 */
export function isInstalled(program) {
  if (!existsSync(executableOf(program))) return false;
  const prefix = compatPrefixes[program.source];
  switch (program.source) {
    case 'Go':
      return true;
    case 'conda-forge':
      return readdirSync(join(prefix, 'conda-meta')).some((file) =>
        file.startsWith(`${program.package}-${program.version}`),
      );
    case 'PyPI':
      return readdirSync(join(prefix, 'lib')).some((python) =>
        existsSync(join(prefix, 'lib', python, 'site-packages', `${program.name}-${program.version}.dist-info`)),
      );
  }
}
