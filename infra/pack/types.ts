import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { packageDirectory } from './package-directory.ts';

/** A name, and the declaration file that declares it. */
interface Declared {
  readonly file: string;
  readonly name: string;
}

const statement = /^(import|export)( type)? (?:(\*)|\{([^}]*)\}) from '([^']+)';?$/gm;

/**
 * Copies only the declarations that an index file needs from this repository's packages. An import by package name is
 * rewritten to the path of the file that declares the imported name. Users of the types therefore need neither the
 * private packages nor the dependencies of those packages' other files.
 */
export class Declarations {
  readonly #repository: string;
  readonly #folder: string;
  /** Packages that stay imports by name. */
  readonly #apart: readonly string[];
  readonly #copied = new Set<string>();

  constructor(repository: string, folder: string, apart: readonly string[]) {
    this.#repository = repository;
    this.#folder = folder;
    this.#apart = apart;
  }

  /** The index of `@skerry/client` becomes `client/index.d.ts`. */
  copyIndex(name: string): void {
    this.#copy(this.#indexOf(name));
  }

  #copy(file: string): void {
    if (this.#copied.has(file)) return;
    this.#copied.add(file);
    const needed = new Set<string>();
    const text = readFileSync(file, 'utf8').replace(
      statement,
      (whole, verb: string, type = '', star: string | undefined, names: string | undefined, from: string) => {
        const origin = this.#resolve(file, from);
        if (origin === null) return whole;
        const pathOf = (target: string): string => {
          needed.add(target);
          const path = relative(dirname(this.#placeOf(file)), this.#placeOf(target)).replace(/\.d\.ts$/, '.js');
          return path.startsWith('.') ? path : `./${path}`;
        };
        if (star !== undefined) return `${verb}${type} * from '${pathOf(origin)}';`;
        return (names ?? '')
          .split(',')
          .map((each) => each.trim())
          .filter((each) => each !== '')
          .map((each) => {
            const [, kind = '', own = '', as = own] = /^(type )?(\w+)(?: as (\w+))?$/.exec(each) ?? [];
            const declared = this.#find(origin, own);
            if (declared === null) throw new Error(`${file} takes ${own} from ${from}, which has no such name`);
            return `${verb}${type} { ${kind}${declared.name === as ? as : `${declared.name} as ${as}`} } from '${pathOf(declared.file)}';`;
          })
          .join('\n');
      },
    );
    const place = this.#placeOf(file);
    mkdirSync(dirname(place), { recursive: true });
    writeFileSync(place, text);
    for (const each of needed) this.#copy(each);
  }

  /** Follows a name through indexes to where it is declared. */
  #find(file: string, name: string): Declared | null {
    const text = readFileSync(file, 'utf8');
    if (
      new RegExp(
        `^(?:export )?(?:declare )?(?:abstract )?(?:class|const|function|interface|type) ${name}\\b`,
        'm',
      ).test(text)
    )
      return { file, name };
    for (const [, verb, , star, names = '', from = ''] of text.matchAll(statement)) {
      const origin = this.#resolve(file, from);
      if (verb !== 'export' || origin === null) continue;
      if (star !== undefined) {
        const found = this.#find(origin, name);
        if (found !== null) return found;
      }
      for (const each of names.split(',')) {
        const [, own = '', as = own] = /^\s*(?:type )?(\w+)(?: as (\w+))?\s*$/.exec(each) ?? [];
        if (as === name && own !== '') return this.#find(origin, own);
      }
    }
    return null;
  }

  /** null: not of this repository, or apart. */
  #resolve(file: string, from: string): string | null {
    if (from.startsWith('.')) return join(dirname(file), from.replace(/\.ts$/, '.d.ts'));
    return from.startsWith('@skerry/') && !this.#apart.includes(from) ? this.#indexOf(from) : null;
  }

  #indexOf(name: string): string {
    const [, directory = '', ...subpath] = name.split('/');
    return join(packageDirectory(this.#repository, directory), 'dist', ...subpath, 'index.d.ts');
  }

  #placeOf(file: string): string {
    const [_group, name = '', _dist, ...path] = relative(join(this.#repository, 'packages'), file).split(sep);
    return join(this.#folder, name, ...path);
  }
}
