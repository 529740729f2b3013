// Runs code of the manual, which the test passes as the program's arguments. The first argument defines the function `send`.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { compileFunction } from 'node:vm';

export const [helper, application] = process.argv.slice(2).map((code) => code.replaceAll(/^import .*/gm, ''));
export const run = (code, scope) =>
  compileFunction(`return (async () => {${code}})();`, Object.keys(scope))(...Object.values(scope));
export const send = await run(`${helper} return send;`, { once, createServer, request, duplexPair, text });
