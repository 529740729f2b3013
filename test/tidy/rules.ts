import type { Layers } from './layers.ts';
import { codeOnly, findLines, isShipped, isTest, packageOf, type Finding, type SourceFile } from './source.ts';

/** Clock, chance and I/O in a package that is told the time and given its chance. */
export function impureFindings(file: SourceFile, layers: Layers): Finding[] {
  const name = packageOf(file.path);
  if (name === null || layers[name]?.pure !== true || !isShipped(file.path)) return [];
  // `new Date(time)` converts its argument, and reads no clock.
  const impure =
    /(?<![.\w$])(?!(?<=new )Date\(\w)(Date|performance|setTimeout|setInterval|setImmediate|queueMicrotask|process|fetch|console|crypto)\b(?!\s*[:?](?!:))|Math\.random/;
  return findLines(
    file,
    codeOnly(file.text),
    impure,
    ([word]) => `${word} in a pure package: take time, chance and I/O as arguments or ports`,
  );
}

/** Pages have the sockets of their browser. */
const ofBrowsers = /^packages\/\w+\/(?:console\/|client\/src\/socket-browser\.ts$)/;

/** Who opens a socket elsewhere goes past TLS, and past what is checked of the other side. */
export function socketFindings(file: SourceFile): Finding[] {
  if (!isShipped(file.path) || packageOf(file.path) === 'sockets' || ofBrowsers.test(file.path)) return [];
  const pattern =
    /(?<![.\w$])(?:fetch|createServer|createConnection|createSecureServer)\(|\bnew (?:WebSocket|Socket|TLSSocket|EventSource)\(|\b(?:net|tls|http|https|http2)\.(?:connect|request|get|createServer|createConnection)\(/;
  return findLines(
    file,
    codeOnly(file.text),
    pattern,
    ([word]) => `${word}… opens a socket: dial, request, makeServer and listen of @skerry/sockets do`,
  );
}

export function defaultExportFindings(file: SourceFile): Finding[] {
  // Tools want their configuration as a default export.
  if (/\.config\.[cm]?[jt]s$/.test(file.path)) return [];
  return findLines(
    file,
    codeOnly(file.text),
    /^\s*export\s+default\b|\bas\s+default\b/,
    () => 'default export: give it a name',
  );
}

export function enumFindings(file: SourceFile): Finding[] {
  const pattern = /^\s*(?:export\s+)?(?:declare\s+)?(?:const\s+)?enum\s+\w/;
  return findLines(file, codeOnly(file.text), pattern, () => 'enum: use a union of string literals');
}

/** `.only` never; a test that is not always run says why: `(skipped without …)` in its name, or a comment there or above. */
export function skippedTestFindings(file: SourceFile): Finding[] {
  if (!isTest(file.path)) return [];
  const code = codeOnly(file.text);
  const only = findLines(
    file,
    code,
    /\b(?:test|it|describe|suite)(?:\.\w+)*\.only\b/,
    () => '.only leaves the other tests out: remove it',
  );
  const conditional = /\b(?:test|it|describe|suite)(?:\.\w+)*\.(skip|skipIf|runIf|todo|fails)\b|\bcontext\.skip\(/;
  const skipped = findLines(
    file,
    code,
    conditional,
    ([word]) => `${word} without a reason: say why in a comment here or on the line above`,
  );
  return [...only, ...skipped.filter(({ line }) => !hasReason(file, line))];
}

function hasReason(file: SourceFile, line: number): boolean {
  const lines = file.text.split('\n');
  return (
    /\/\/\s*\S|\*\/|\(skipped \w/.test(lines[line - 1] ?? '') || /^\s*(?:\/\/|\*|\/\*)\s*\S/.test(lines[line - 2] ?? '')
  );
}

/** A lint or type check that is switched off says why. */
export function suppressionFindings(file: SourceFile): Finding[] {
  const pattern =
    /(?:eslint|oxlint)-disable(?:-next-line|-line)?\b(?!.*\s--\s+\S)|@ts-(?:ignore|nocheck)\b|@ts-expect-error\b(?!\s*:?\s*\S)/;
  return findLines(
    file,
    file.text,
    pattern,
    ([word]) => `${word.trim()} without a reason: say why after it (-- reason)`,
  );
}

const directoryHelper = 'test/support/directories.mjs';

/** Test code that creates a temporary directory, or removes a directory tree, without the helper that guards the removal. */
export function testDirectoryFindings(file: SourceFile): Finding[] {
  const isTestCode = isTest(file.path) || /^test\/|\/src\/(?:.*\/)?testing\/|\/bench[\w-]*\.mjs$/.test(file.path);
  if (!isTestCode || file.path === directoryHelper) return [];
  const code = codeOnly(file.text);
  return [...code.matchAll(/\bmkdtemp(?:Sync)?\(|\b(?:rm|rmdir)(?:Sync)?\([^;]*?\brecursive\b/g)].map(({ index }) => ({
    path: file.path,
    line: code.slice(0, index).split('\n').length,
    message: `use createTestDirectory and removeTestDirectory of ${directoryHelper}`,
  }));
}

/** Finds absolute paths that are specific to one machine, which do not belong in a repository. */
export function machinePathFindings(file: SourceFile): Finding[] {
  const pattern = /(?<![\w.@~$}-])\/(?:work|root|home\/\w+|Users\/\w+|mnt\/\w+)\/\w/;
  return findLines(
    file,
    file.text,
    pattern,
    ([path]) => `${path}… is a path of one machine: make it relative or an argument`,
  );
}

/** The runner starts one file per core, which limits the running clusters only if each file runs one test at a time. */
export function concurrentTestFindings(file: SourceFile): Finding[] {
  return findLines(
    file,
    codeOnly(file.text),
    /\b(?:test|it|describe|suite)(?:\.\w+)*\.concurrent\b|\bconcurrent:\s*true\b/,
    () => 'concurrent tests can start more clusters than the machine has cores: run them in turn, or split the file',
  );
}

/** A test that waits for time to pass is slow when it passes and wrong when the machine is busy. */
export function sleepingTestFindings(file: SourceFile): Finding[] {
  if (!isTest(file.path)) return [];
  const pattern = /setTimeout\(\s*(?:resolve|done|r)\b|\bawait\s+(?:sleep|delay|setTimeout)\(/;
  return findLines(
    file,
    codeOnly(file.text),
    pattern,
    () => 'a test that sleeps: wait for the event, or say why in a comment',
  ).filter(({ line }) => !hasReason(file, line));
}
