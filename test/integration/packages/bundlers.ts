import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf, Program } from '../../support/harness/program.ts';
import type { Project } from './project.ts';

/* An application for bundlers, which imports every entry point of the installed packages. */

/** The start of each entry point's name: the separate packages, and the single one. */
export const scopes = ['@skerry/', 'skerry/'] as const;

/** The export conditions that the packages may declare, apart from `types`. */
export type Condition = 'default' | 'browser';

interface Manifest {
  readonly dependencies: Readonly<Record<string, string>>;
  readonly exports: Readonly<Record<string, string | object>>;
}

function manifestOf(...directory: readonly string[]): Manifest {
  return JSON.parse(readFileSync(join(...directory, 'package.json'), 'utf8')) as Manifest;
}

/** The installed entry points of the scope that declare the condition. */
function entryPoints({ folder }: Project, scope: string, condition: Condition): string[] {
  const packages = Object.keys(manifestOf(folder).dependencies).filter((name) => `${name}/`.startsWith(scope));
  return packages.flatMap((name) =>
    Object.entries(manifestOf(folder, 'node_modules', name).exports).flatMap(([path, targets]) => {
      // A string is the path of a JSON file.
      if (typeof targets === 'string') return [];
      const unknown = Object.keys(targets).find((each) => !['types', 'default', 'browser'].includes(each));
      if (unknown !== undefined) throw new Error(`${name} declares the condition ${unknown}: add bundles for it`);
      return condition in targets ? [name + path.slice(1)] : [];
    }),
  );
}

/** Uses the parts that need Node.js. The manifest makes delivery load its parsers, which it imports on demand. */
const inNode = (scope: string, manifest: string): string => `import { bindConfig } from '${scope}config';
import { apply, plan, readRepository } from '${scope}delivery';
import { lock } from '${scope}recipes';
import { startCluster } from '${scope}testing';

async function useOthers() {
  const [{ files, check }] = (await readRepository(${JSON.stringify(manifest)})).targets;
  const cluster = await startCluster({ regions: { eu: 1 } });
  const db = await cluster.connect('eu');
  const hold = await lock(db, 'deploy');
  await apply(db, await plan(db, files, { prefix: 'app/' }), {});
  await hold.release();
  const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
  const config = await bindConfig(db, { prefix: 'app/', schema, format: 'text' });
  const bound = config.value;
  await config.close();
  await cluster.close();
  return { bound, rule: check('mode.yaml', files.get('mode.yaml'))[0].rule };
}`;

interface Application {
  readonly scope: string;
  readonly condition: Condition;
  readonly endpoint: string;
}

/** Writes a module whose `run()` resolves to an `outcome` as JSON. Returns the module's path. */
export function writeApplication(project: Project, { scope, condition, endpoint }: Application): string {
  mkdirSync(join(project.folder, 'files'), { recursive: true });
  project.write('files/mode.yaml', 'fast');
  project.write('schema.json', '{ "$schema": "http://json-schema.org/draft-04/schema#", "type": "object" }');
  project.write(
    'files.yaml',
    "targets: [{ prefix: app, from: files, exclude: ['*.tmp'], schemas: { '*': schema.json } }]",
  );
  const names = entryPoints(project, scope, condition);
  const file = `${scope.startsWith('@') ? 'separate' : 'single'}-${condition}.js`;
  project.write(
    file,
    `${names.map((name, at) => `import * as entry${at} from '${name}';`).join('\n')}
import { connect } from '${scope}client';
${condition === 'default' ? inNode(scope, join(project.folder, 'files.yaml')) : 'const useOthers = () => ({});'}

// The bundler must keep every export.
globalThis.entryPoints = [${names.map((_, at) => `entry${at}`).join(', ')}];

export async function run() {
  const db = await connect({ endpoints: ['${endpoint}'] });
  const key = crypto.randomUUID();
  await db.set(key, 'fast');
  const { value } = await db.get(key);
  const document = await db
    .document(key + '/note')
    .change((draft) => void (draft.title = 'Shopping'))
    .then((note) => note.value.title, (error) => error.message);
  await db.close();
  return JSON.stringify({ value, document, ...(await useOthers()) });
}
`,
  );
  return join(project.folder, file);
}

/** The result of the application. `document` is the title of its document, or the message of the error. */
export function outcome(condition: Condition, document: unknown): object {
  return { value: 'fast', document, ...(condition === 'default' && { bound: { 'mode.yaml': 'fast' }, rule: 'type' }) };
}

/** Writes a program that prints the result of the application, and returns its path. CommonJS has no top-level `await`. */
export function writeMain(project: Project, application: Application): string {
  const path = writeApplication(project, application);
  const print = application.condition === 'default' ? 'console.log(text)' : 'document.body.append(text)';
  project.write('main.js', `import { run } from ${JSON.stringify(path)};\nrun().then((text) => ${print});\n`);
  return join(project.folder, 'main.js');
}

/** Runs a program of `writeMain`, and resolves to its result. */
export async function runInNode(cwd: string, ...args: readonly string[]): Promise<unknown> {
  return JSON.parse(await outputOf(new Program([process.execPath, ...args], { cwd })));
}

export const installAutomerge = 'JSON documents need Automerge: npm install @automerge/automerge';

/** The package `skerry` depends on Automerge, so npm would not remove it. Returns a function that restores it. */
export function removeAutomerge({ folder }: Project): () => void {
  const [installed, removed] = [join(folder, 'node_modules', '@automerge'), join(folder, 'removed')];
  renameSync(installed, removed);
  return () => renameSync(removed, installed);
}
