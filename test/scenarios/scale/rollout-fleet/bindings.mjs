// @ts-check
/**
 * A process of bindings with a connection each: `node bindings.mjs SPEC`, where SPEC is a `BindingsSpec` as JSON. It loads the
 * libraries of the checkout that SPEC names, and responds to each message with its `BindingsState`.
 */
import { pathToFileURL } from 'node:url';
import { countTraffic } from './traffic.mjs';
import { packagePath } from '../../../support/package-path.mjs';

/** @import { BindingsRequest, BindingsSpec, BindingsState } from './instances.ts' */

/** @type {BindingsSpec} */
const { checkout, endpoints, accessToken, prefix, startTimeoutMs } = JSON.parse(process.argv[2] ?? '{}');
/** @param {string} name */
const load = (name) => import(pathToFileURL(packagePath(checkout, name, 'dist/index.js')).href);
/** @type {typeof import('@skerry/client')} */
const { connect } = await load('client');
/** @type {typeof import('@skerry/config')} */
const { bindConfig } = await load('config');

/** @type {import('@skerry/config').StandardSchema<Record<string, string>>} */
const schema = {
  '~standard': {
    version: 1,
    vendor: 'faults',
    validate: (value) => ({ value: /** @type {Record<string, string>} */ (value) }),
  },
};
const joiningAtOnce = 50;
const traffic = countTraffic();
/** @type {unknown[][]} */
const changes = [];
/** @type {string[]} */
const problems = [];

process.on('disconnect', () => process.exit());
process.on('message', (message) => void respond(/** @type {BindingsRequest} */ (message)));
process.send?.('ready');

/** @param {BindingsRequest} request */
async function respond(request) {
  if (request.kind === 'grow') {
    const joinAll = async () => {
      while (changes.length < request.count) await bind();
    };
    await Promise.all(Array.from({ length: joiningAtOnce }, joinAll));
  }
  /** @type {BindingsState} */
  const state = {
    bytes: traffic.bytes(),
    connections: traffic.connections(),
    changes: request.kind === 'changes' ? changes.map((own) => own.splice(0)) : [],
    problems: problems.splice(0),
  };
  process.send?.(state);
}

async function bind() {
  /** @type {unknown[]} */
  const own = [];
  const index = changes.push(own) - 1;
  const first = index % endpoints.length;
  const preferred = [...endpoints.slice(first), ...endpoints.slice(0, first)];
  const config = await bindConfig(() => connect({ endpoints: preferred, accessToken }), {
    prefix,
    schema,
    format: 'text',
    startTimeoutMs,
    rollout: { prefix, instance: `web-${index}`, health: () => true },
    onProblem: ({ message }) => problems.push(message),
  });
  config.onChange((values) => own.push(values['release']));
}
