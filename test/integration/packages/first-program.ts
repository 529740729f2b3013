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

/** Applies a file under a lock, and prints its value through a binding. `scope` starts the name of each package. */
export const bindingProgram = (scope: string, endpoint: string): string => `import { connect } from '${scope}client';
import { bindConfig } from '${scope}config';
import { apply, plan } from '${scope}delivery';
import { lock } from '${scope}recipes';

const db = await connect({ endpoints: ['${endpoint}'] });
const prefix = crypto.randomUUID() + '/';
const hold = await lock(db, 'deploy');
await apply(db, await plan(db, new Map([['mode', Buffer.from('fast')]]), { prefix }), {});
await hold.release();
const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const config = await bindConfig(db, { prefix, schema, format: 'text' });
console.log(config.value.mode);
await config.close();
await db.close();
`;
