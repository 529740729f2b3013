import { compatProgram } from '../../../infra/lib/compat-programs.mjs';

const needs = ['etcdctl', 'consul'];

/** The client columns of a scenario that uses both command-line tools. */
export const bothCommands = {
  client: 'etcdctl and Consul CLI',
  version: needs.map((name) => compatProgram(name).version).join(', '),
  needs,
};
