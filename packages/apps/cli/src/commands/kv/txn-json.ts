/* The input and output of `kv txn`. It is loaded on demand, so that the other commands of `kv` do not load its schemas. */
import { notText, type TxnCompare, type TxnResult, type TxnStep, type TypedTxn } from '@skerry/client';
import { CliError } from '@skerry/processes';
import {
  checkRequestJson,
  httpTxnBodySchema,
  jsonProblem,
  leaseHandlePattern,
  type HttpCondition,
  type HttpTxnOperation,
} from '@skerry/protocol';
import { parsePlainJson } from '../../shared/base/json.ts';
import { shownJson } from '../../shared/output/shown.ts';

/** The transaction, its branch and the step enclose the fields of a map. */
const levelsAboveMap = 3;

export function parseTxn(text: string): TypedTxn & { readonly message: string | undefined } {
  const checked = checkRequestJson(text, parsePlainJson(text), httpTxnBodySchema);
  if (!('data' in checked)) throw new CliError(checked.detail);
  const { data } = checked;
  const problem = jsonProblem(text, levelsAboveMap);
  if (problem !== null) throw new CliError(problem);
  return {
    if: (data.if ?? []).map(decoded) as TxnCompare[],
    then: (data.then ?? []).map(decoded) as TxnStep[],
    else: (data.else ?? []).map(decoded) as TxnStep[],
    message: data.message,
  };
}

/** The client takes bytes in place of base64, and a lease's ID in place of its handle. */
function decoded(item: HttpCondition | HttpTxnOperation): object {
  const { encoding, ...fields }: Record<string, unknown> = { ...item };
  for (const name of encoding === 'base64' ? ['value', 'add', 'remove'] : []) {
    const text = fields[name];
    if (typeof text !== 'string') continue;
    const bytes = Buffer.from(text, 'base64');
    if (bytes.toString('base64').replaceAll('=', '') !== text.replaceAll('=', ''))
      throw new CliError(`${name} is not valid base64`);
    fields[name] = bytes;
  }
  if ('lease' in item) fields['lease'] = leaseHandlePattern.exec(item.lease)?.[1];
  return fields;
}

/** Shows a document as its content, and a value that is not text in base64. */
export async function printable(given: TxnResult): Promise<{ key: string; value: unknown }> {
  const { view, ...result } = given;
  const bytes = notText(view);
  if (bytes !== null) return { ...result, value: await shownJson(bytes) };
  const { value } = result;
  const read = typeof value === 'object' && value !== null && 'read' in value ? value.read : null;
  return { ...result, value: typeof read === 'function' ? await (read as () => Promise<unknown>)() : value };
}
