import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Plugin } from 'rolldown';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}

interface BundledPackage extends Required<Manifest> {
  /** The package's license and notice files. */
  readonly texts: readonly string[];
}

/** The package `etcd3` does not state the origin of these files. */
const etcdNotice =
  'The codec of the etcd API is generated from the definitions in etcd3, which come from etcd: Copyright The etcd Authors, Apache-2.0.';

/** Collects the third-party packages inside our bundles. `npm audit` does not see them, and their licenses must ship with them. */
export class BundledPackages {
  readonly #directories = new Set<string>();

  /** Records the packages of a bundler's module ids. */
  add(moduleIds: readonly string[]): void {
    for (const id of moduleIds) if (id.includes('/node_modules/')) this.#directories.add(packageDirectory(id));
  }

  plugin(): Plugin {
    return {
      name: 'bundled-packages',
      generateBundle: (_, bundle) => {
        for (const file of Object.values(bundle)) if (file.type === 'chunk') this.add(file.moduleIds);
      },
    };
  }

  /** Writes `notices.txt` and `sbom.cdx.json` for the package in `root`, unless it bundles nothing. */
  write(root: string, directory: string): void {
    if (this.#directories.size === 0) return;
    const byUrl = new Map(Array.from(this.#directories, readPackage).map((each) => [packageUrl(each), each]));
    const packages = [...byUrl].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each);
    const notices = packages.map(({ name, version, license, texts }) =>
      [`${name} ${version}: ${license}`, ...texts].join('\n\n'),
    );
    if (packages.some(({ name }) => name === 'etcd3')) notices.push(etcdNotice);
    writeFileSync(
      join(directory, 'notices.txt'),
      `Skerry contains code from these packages.\n\n${notices.join('\n\n')}\n`,
    );
    writeFileSync(
      join(directory, 'sbom.cdx.json'),
      `${JSON.stringify(sbomOf(readPackage(root), packages), null, 2)}\n`,
    );
  }
}

/** The optional timestamp and serial number are omitted, so that builds are reproducible. */
function sbomOf(own: BundledPackage, packages: readonly BundledPackage[]): object {
  const component = (each: BundledPackage, type: string): object => ({
    type,
    'bom-ref': packageUrl(each),
    name: each.name,
    version: each.version,
    licenses: [{ expression: each.license }],
    purl: packageUrl(each),
  });
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: component(own, 'application') },
    components: packages.map((each) => component(each, 'library')),
    dependencies: [{ ref: packageUrl(own), dependsOn: packages.map(packageUrl) }],
  };
}

function packageUrl({ name, version }: Manifest): string {
  return `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;
}

/** The package's own directory. Some packages have further package.json files inside. */
function packageDirectory(id: string): string {
  let directory = dirname(id.replace(/^\0/, ''));
  while (!/\/node_modules\/(@[^/]+\/)?[^/@]+$/.test(directory)) directory = dirname(directory);
  return directory;
}

function readPackage(directory: string): BundledPackage {
  const { name, version, license } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest;
  if (typeof license !== 'string') throw new Error(`${name} ${version} declares no license, so it cannot be bundled`);
  const texts = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isFile() && /^(licen[cs]e|copying|(copyright)?notice)/i.test(entry.name))
    .map((entry) => readFileSync(join(directory, entry.name), 'utf8').trim());
  return { name, version, license, texts };
}
