import { expect, test } from 'vitest';
import { loadConfig, type ServerConfig } from './config.ts';

const node = { node: 'a', region: 'north', dataFolder: 'data', bootstrap: ['a'] };
const load = (settings: object): ServerConfig => loadConfig({ file: { ...node, ...settings } });

test.each([
  '${ADMIN_TOKEN}',
  '${ADMIN_TOKEN_OF_SHOP:-none}',
  'prod-${ADMIN_TOKEN_OF_SHOP}',
  '"${ADMIN_TOKEN_OF_SHOP}"',
  "'$ADMIN_TOKEN_OF_SHOP'",
  '$ADMIN_TOKEN_OF_SHOP',
  '$(cat /run/secrets/token)',
  '${{ secrets.ADMIN_TOKEN }}',
  '{{ .Values.adminToken }}',
  '<%= @admin_token %>',
  '%ADMIN_TOKEN_OF_SHOP%',
  '__ADMIN_TOKEN_OF_SHOP__',
  '<your bootstrap token>',
  'changeme',
  'changemechangeme',
  'CHANGE_ME_BEFORE_PRODUCTION',
  'replace-with-a-random-token',
  'your-bootstrap-token',
  'put-the-token-here',
  'xxxxxxxxxxxxxxxxxxxx',
])('the bootstrap token %s is refused from every source, and is not quoted', (token) => {
  const problem =
    /^invalid configuration: bootstrapToken[ (A-Z_)]*: is (an unexpanded variable|a placeholder)[a-zS ,:]+$/;
  expect(() => load({ bootstrapToken: token })).toThrow(problem);
  expect(() => loadConfig({ file: node, flags: { bootstrapToken: token } })).toThrow(problem);
  expect(() => loadConfig({ file: node, environment: { SKERRY_BOOTSTRAP_TOKEN: token } })).toThrow(problem);
});

test.each(['we exchange messages daily', 'k9$Tq{2<x>%f7Lw_0aZ', '$2b$12$Vq0mYc8u1rK3xPz7', '__Vq0mYc8u1rK3xPz7'])(
  'the bootstrap token %s is accepted',
  (bootstrapToken) => {
    expect(load({ bootstrapToken })).toMatchObject({ bootstrapToken });
  },
);

test('a bootstrap token of several lines is refused', () => {
  expect(() => load({ bootstrapToken: 'four words\nand a line' })).toThrow('bootstrapToken: has several lines');
});

test.each(['me:${PASSWORD}', 'me:$PASSWORD', '$TOKEN', '${USER}:k9Tq2', 'me:<password>', 'me:changeme', 'me:PASSWORD'])(
  'the credentials %s in an address are refused',
  (credentials) => {
    expect(() => load({ natsServers: [`tls://${credentials}@broker`] })).toThrow('natsServers.0: the password is a');
    expect(() => load({ issuerProxy: `http://${credentials}@proxy` })).toThrow('issuerProxy: the password is a');
  },
);

test('an audit prefix that would match nothing is refused', () => {
  expect(() => load({ auditPrefixes: ['secrets/*'] })).toThrow('* is not a wildcard: use "secrets/"');
  expect(() => load({ auditPrefixes: ['${TEAM}/'] })).toThrow('variables are not expanded');
});

test('a member that is repeated in the text of a group is refused', () => {
  expect(() => load({ timing: 'tickMs=5, tickMs=7' })).toThrow('timing: tickMs must occur only once');
});
