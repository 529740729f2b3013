import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from './project.ts';

/** A user's first program. `from` is the package of the client. */
export const program = (from: string, endpoint: string): string => `import { connect } from '${from}';

const db = await connect({ endpoints: ['${endpoint}'] });
await db.set('mode', 'fast');
const { value } = await db.get('mode');
const { valid } = await db.swap('mode', 'slow', 'fast');
const note = await db.document('note').change((draft) => {
  draft.title = 'Shopping';
});
for await (const entry of db.entries('mo')) console.log(value, valid, entry.key, entry.value, note.value.title);
await db.close();
`;

export const printed = 'fast true mode slow Shopping\n';

/** The README's example program, for the cluster at `endpoint`. */
export function readmeProgram(endpoint: string): string {
  const [, text = ''] = /```js\n(.*?)```/s.exec(readFileSync(join(repository, 'README.md'), 'utf8')) ?? [];
  return text.replace('ws://127.0.0.1:7110', endpoint);
}
