/* Compiles the manual's examples as an application with the strictest settings would. */
import { readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { repository, tsc, type Project } from './project.ts';
import { blocksOf } from './readme.ts';

/** The names that an example takes from an earlier one or from its application, and the libraries that the project lacks. */
const context = `
declare const db: import('@skerry/client').Client;
declare const connect: typeof import('@skerry/client').connect;
declare const SkerryError: typeof import('@skerry/client').SkerryError;
declare const keys: import('@skerry/recipes').Mirror<unknown>;
declare const bindConfig: typeof import('@skerry/config').bindConfig;
declare const startCluster: typeof import('@skerry/testing').startCluster;
declare const hold: import('@skerry/recipes').Hold;
declare const note: import('@skerry/client').DocumentOf<{ title: string; lines: string[] }>;
declare const test: typeof import('node:test').test;
declare const assert: typeof import('node:assert/strict');
declare const schema: import('zod').ZodType<{ port: number }>;
declare const endpoints: string[], receipt: string | undefined;
declare const errorRate: () => number, isServing: () => boolean, restartWith: (values: unknown) => Promise<void>;
declare const update: typeof import('@skerry/recipes').update, lock: typeof import('@skerry/recipes').lock;
declare module 'age-encryption';
declare module '@openfeature/*';
`;

/** Rejects with the compiler's errors, whose file names give the page and the number of the example. */
export async function compileManual(project: Pick<Project, 'write' | 'run'>): Promise<void> {
  // The JavaScript of express.md would need declarations for the fields of its sessions.
  const pages = readdirSync(join(repository, 'docs')).filter((name) => name.endsWith('.md') && name !== 'express.md');
  const modules = join(repository, 'node_modules');
  const zod = realpathSync(join(repository, 'packages/store/protocol/node_modules/zod'));
  project.write('context.d.ts', context);
  for (const language of ['ts', 'js']) {
    const files = pages.flatMap((page) =>
      blocksOf(language, `docs/${page}`).map((text, at) => {
        const file = `${page}.${at + 1}.${language}`;
        project.write(file, text);
        return file;
      }),
    );
    const compilerOptions = {
      strict: true,
      exactOptionalPropertyTypes: true,
      // JavaScript cannot annotate its parameters.
      noImplicitAny: language === 'ts',
      checkJs: true,
      noEmit: true,
      skipLibCheck: true,
      target: 'es2022',
      module: 'nodenext',
      moduleDetection: 'force',
      types: ['node'],
      typeRoots: [join(modules, '@types')],
      paths: { zod: [join(zod, 'index.d.ts')] },
    };
    project.write('manual.json', JSON.stringify({ compilerOptions, files: ['context.d.ts', ...files] }));
    await project.run(process.execPath, tsc, '-p', 'manual.json');
  }
}
