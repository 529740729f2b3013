import { documentDepthMax } from '@skerry/crdt';
import { checkMembers, checkName, contentText, isJsonObject, type JsonObject } from './content.ts';
import { DocumentError } from './jobs.ts';
import { equalsLiteral, Repeated } from './literals.ts';

/*
 * Both kinds of patch edit an Automerge draft in place, and touch only what they name, so that they merge like a client's edits. The
 * usual JSON Patch libraries do not fit: they copy the document or clone values through JSON, which loses large integers.
 */

/** RFC 7396. */
export function applyMergePatch(draft: JsonObject, patch: unknown): void {
  if (!isJsonObject(patch)) throw invalid('a merge patch must be a JSON object');
  for (const [name, value] of Object.entries(patch)) {
    const exists = Object.hasOwn(draft, name);
    if (value === null) {
      if (exists) delete draft[name];
    } else if (isJsonObject(value)) {
      // Editors that create the same empty object concurrently share it, and so keep each other's members.
      if (!exists || !isJsonObject(draft[name])) draft[name] = {};
      applyMergePatch(draft[name] as JsonObject, value);
    } else if (!exists || contentText(draft[name]) !== contentText(value)) draft[name] = value;
  }
}

/** RFC 6902. `literals` is the same patch from `parseLiterals`. After an error, the caller discards the draft. */
export function applyJsonPatch(draft: JsonObject, patch: unknown, literals: unknown): void {
  if (!Array.isArray(patch)) throw invalid('a JSON Patch must be an array of operations');
  for (const [index, operation] of patch.entries()) {
    try {
      applyOperation(draft, operation, (literals as readonly JsonObject[])[index] as JsonObject);
    } catch (error) {
      throw error instanceof DocumentError
        ? new DocumentError(error.code, `operation ${index}: ${error.message}`)
        : error;
    }
  }
}

/** A JSON Pointer (RFC 6901). */
interface Pointer {
  readonly text: string;
  readonly steps: readonly string[];
}

function applyOperation(root: JsonObject, operation: unknown, literal: JsonObject): void {
  if (!isJsonObject(operation)) throw invalid('must be an object');
  // With a duplicate member the last value wins, which could silently turn a test into a write (RFC 6902, appendix
  // A.13).
  for (const name of ['op', 'path', 'from', 'value'])
    if (literal[name] instanceof Repeated) throw invalid(`${name} must occur only once`);
  const path = pointerIn(operation, 'path');
  switch (operation['op']) {
    case 'add':
      return put(root, path, { value: valueIn(operation), inserts: true });
    case 'replace': {
      const value = valueIn(operation);
      if (contentText(valueAt(root, path)) !== contentText(value)) put(root, path, { value, inserts: false });
      return;
    }
    case 'remove':
      return remove(root, path);
    case 'copy':
      return put(root, path, { value: copyOf(valueAt(root, pointerIn(operation, 'from'))), inserts: true });
    case 'move':
      return move(root, pointerIn(operation, 'from'), path);
    case 'test':
      return test(root, path, valueIn(literal));
    default:
      throw invalid('op must be add, remove, replace, move, copy or test');
  }
}

function test(root: JsonObject, path: Pointer, literal: unknown): void {
  if (!equalsLiteral(valueAt(root, path), literal)) throw conflict(`the test of ${JSON.stringify(path.text)} failed`);
}

function pointerIn(operation: JsonObject, field: 'path' | 'from'): Pointer {
  const text = operation[field];
  if (typeof text !== 'string' || (text !== '' && !text.startsWith('/')) || /~(?![01])/.test(text))
    throw invalid(`${field} must be a JSON Pointer, such as "/limits/0"`);
  const steps = text
    .split('/')
    .slice(1)
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
  for (const step of steps) checkName(step);
  return { text, steps };
}

function valueIn(operation: JsonObject): unknown {
  if (!Object.hasOwn(operation, 'value')) throw invalid('value is required');
  return operation['value'];
}

function valueAt(root: JsonObject, { text, steps }: Pointer): unknown {
  return steps.reduce<unknown>((parent, step) => {
    if (Array.isArray(parent) && indexOf(step) < parent.length) return parent[indexOf(step)];
    if (isJsonObject(parent) && Object.hasOwn(parent, step)) return parent[step];
    throw conflict(`the path ${JSON.stringify(text)} does not exist`);
  }, root);
}

/** Infinite if the step is not an index. */
function indexOf(step: string): number {
  return /^(0|[1-9]\d*)$/.test(step) ? Number(step) : Number.POSITIVE_INFINITY;
}

function parentOf(root: JsonObject, { text, steps }: Pointer): unknown {
  return valueAt(root, { text: text.slice(0, text.lastIndexOf('/')), steps: steps.slice(0, -1) });
}

function put(
  root: JsonObject,
  path: Pointer,
  { value, inserts }: { readonly value: unknown; readonly inserts: boolean },
): void {
  checkMembers(value, documentDepthMax - path.steps.length);
  const last = path.steps.at(-1);
  if (last === undefined) return replaceRoot(root, value);
  const parent = parentOf(root, path);
  if (isJsonObject(parent)) parent[last] = value;
  else if (!Array.isArray(parent))
    throw conflict(`the parent of ${JSON.stringify(path.text)} is not an object or a list`);
  else {
    const index = last === '-' ? parent.length : indexOf(last);
    if (index > parent.length)
      throw conflict(`${JSON.stringify(path.text)} is outside its list of ${parent.length} items`);
    if (inserts) parent.splice(index, 0, value);
    else parent[index] = value;
  }
}

function replaceRoot(root: JsonObject, value: unknown): void {
  if (!isJsonObject(value)) throw invalid('a document must be a JSON object');
  for (const name of Object.keys(root)) if (!Object.hasOwn(value, name)) delete root[name];
  for (const [name, member] of Object.entries(value))
    if (!Object.hasOwn(root, name) || contentText(root[name]) !== contentText(member)) root[name] = member;
}

function remove(root: JsonObject, path: Pointer): void {
  const last = path.steps.at(-1);
  if (last === undefined) throw invalid('the whole document cannot be removed; use DELETE /v1/kv/<key>');
  valueAt(root, path);
  const parent = parentOf(root, path);
  if (Array.isArray(parent)) parent.splice(indexOf(last), 1);
  else delete (parent as JsonObject)[last];
}

function move(root: JsonObject, from: Pointer, to: Pointer): void {
  if (to.text.startsWith(`${from.text}/`)) throw invalid('a value cannot be moved into itself');
  const value = copyOf(valueAt(root, from));
  if (to.text === from.text) return;
  remove(root, from);
  put(root, to, { value, inserts: true });
}

/** Makes a deep copy, because Automerge does not accept part of a draft as a value. */
function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return Array.from(value, copyOf);
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, copyOf(member)]));
}

function invalid(detail: string): DocumentError {
  return new DocumentError('BAD_REQUEST', detail);
}

function conflict(detail: string): DocumentError {
  return new DocumentError('PATCH_CONFLICT', detail);
}
