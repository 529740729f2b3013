import { loadDocumentEngine } from '@skerry/crdt';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HttpRegion, type CallOptions, type HttpResult } from '../testing/http-region.ts';

let region: HttpRegion;
beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 1 });
});
afterAll(() => region.stop());

function patch(path: string, body: object | string, { headers, ...options }: CallOptions = {}): Promise<HttpResult> {
  const type = `application/${Array.isArray(body) ? 'json' : 'merge'}-patch+json`;
  return region.call(`PATCH /v1/doc/${path}`, { ...options, body, headers: { 'content-type': type, ...headers } });
}

const contentOf = async (key: string): Promise<unknown> => (await region.call(`GET /v1/doc/${key}`)).body['content'];

test("GET returns a document's content with its metadata, and only the content with ?raw", async () => {
  expect(await contentOf('d')).toBeNull();
  expect((await region.call('GET /v1/doc/d?raw')).status).toBe(404);
  const written = await patch('d', '{"n": 9007199254740993}');
  const read = await region.call('GET /v1/doc/d');
  expect(read.body).toMatchObject({ version: written.body['version'], view: { type: 'document', operations: 1 } });
  expect(read.text).toContain('"content":{"n":9007199254740993}');
  expect((await region.call('GET /v1/doc/d?raw')).text).toBe('{"n":9007199254740993}');
  const headers = { 'if-none-match': read.headers.get('etag') ?? '' };
  expect((await region.call('GET /v1/doc/d', { headers })).status).toBe(304);
});

test('an empty patch creates a missing document, and leaves an existing one unchanged', async () => {
  const { version } = (await patch('empty', {})).body;
  expect(await contentOf('empty')).toEqual({});
  expect((await patch('empty', {})).body['version']).toBe(version);
  await patch('empty', { a: 1 });
  expect(await contentOf('empty')).toEqual({ a: 1 });
});

test('GET returns the stored chunks of a document that Automerge cannot load, with an error in place of the content', async () => {
  await region.call('POST /v1/doc/junk', { body: { change: 'AAAA', operations: 1 } });
  const { status, body } = await region.call('GET /v1/doc/junk');
  expect([status, body]).toMatchObject([200, { view: { chunks: ['AAAA'] }, contentError: { code: 'WRONG_TYPE' } }]);
  expect((await region.call('GET /v1/doc/junk?raw')).status).toBe(409);
});

test('concurrent patches are all kept, and compact the document', async () => {
  const writers = ['a', 'b', 'c', 'd'].map(async (name) => {
    for (let i = 0; i < 26; i++) expect((await patch('many', { all: { [name + i]: i } })).status).toBe(200);
  });
  await Promise.all(writers);
  const { content, view } = (await region.call('GET /v1/doc/many')).body as {
    content: { all: object };
    view: { chunks: string[] };
  };
  expect(Object.keys(content.all)).toHaveLength(104);
  expect(view.chunks.length).toBeLessThan(104);
});

test.each(['true', 'false'])(
  'a patch with an Idempotency-Key takes effect once with consistent=%s',
  async (consistent) => {
    const key = `once-${consistent}`;
    await patch(key, { l: [], gone: 1 });
    for (const operation of [
      { op: 'add', path: '/l/-', value: 1 },
      { op: 'remove', path: '/gone' },
    ]) {
      const headers = { 'idempotency-key': operation.op };
      const send = (body: object): Promise<HttpResult> => patch(`${key}?consistent=${consistent}`, body, { headers });
      for (const _ of [1, 2]) expect((await send([operation])).status).toBe(consistent === 'true' ? 200 : 202);
      for (const other of [{}, { x: 1 }, [{ op: 'remove', path: '/x' }]]) expect((await send(other)).status).toBe(422);
    }
    expect(await contentOf(key)).toEqual({ l: [1] });
  },
);

test('a patch that fails, or that has an unsupported content type, changes nothing', async () => {
  const failed = await patch(
    'none',
    [
      { op: 'add', path: '/a', value: 1 },
      { op: 'test', path: '/a', value: 2 },
    ],
    { headers: { 'idempotency-key': 'k' } },
  );
  expect(failed.body).toMatchObject({ status: 409, code: 'PATCH_CONFLICT' });
  const plain = await region.call('PATCH /v1/doc/none', { body: { a: 1 } });
  expect([plain.status, plain.headers.get('accept-patch')]).toEqual([415, expect.stringContaining('merge-patch')]);
  expect(await contentOf('none')).toBeNull();
});

test.each(['true', 'false'])(
  'a retried patch gets its first 409 again although it would now succeed, with consistent=%s',
  async (consistent) => {
    await region.untilFinalized();
    for (const op of ['test', 'replace']) {
      const key = `late-${op}-${consistent}`;
      const operations = [
        { op, path: '/state', value: 'ready' },
        { op: 'add', path: '/done', value: true },
      ];
      const send = (): Promise<HttpResult> =>
        patch(`${key}?consistent=${consistent}`, operations, { headers: { 'idempotency-key': 'k' } });
      await patch(key, op === 'test' ? { state: 'new' } : {});
      const first = await send();
      await patch(key, { state: 'ready' });
      expect([first.status, (await send()).body]).toEqual([409, first.body]);
      expect(await contentOf(key)).toEqual({ state: 'ready' });
    }
  },
);

const put = (key: string, body: string, headers = {}): Promise<HttpResult> =>
  region.call(`PUT /v1/doc/${key}`, { body, headers: { 'content-type': 'application/json', ...headers } });

test('PUT with If-Match needs the ETag of the current version, or *', async () => {
  const read = async (): Promise<object> => ({
    'if-match': (await region.call('GET /v1/doc/s?raw')).headers.get('etag'),
  });
  await put('s', '{"a":1,"b":1}');
  const stale = await read();
  await patch('s', { b: 2 });
  expect((await put('s', '{"a":2,"b":1}', stale)).status).toBe(412);
  const once = { ...(await read()), 'idempotency-key': 'once' };
  for (const body of ['{"a":2,"b":2}', '{ "b": 2, "a": 2 }']) expect((await put('s', body, once)).status).toBe(200);
  expect(await contentOf('s')).toEqual({ a: 2, b: 2 });
  await put('s', '{}', { 'if-match': '*' });
  expect(await contentOf('s')).toEqual({});
});

test('a full document names the remedy, and PUT copies its content exactly', async () => {
  const text = '{"big":9007199254740993,"list":[null,{"none":null}],"none":null,"text":"é😀"}';
  await put('source', text);
  const { view } = (await region.call('GET /v1/doc/source')).body as { view: { chunks: string[] } };
  const engine = await loadDocumentEngine();
  const { bytes } = engine.compact(view.chunks.map((chunk) => Buffer.from(chunk, 'base64')));
  await region.call('POST /v1/doc/worn', {
    body: { change: Buffer.from(bytes).toString('base64'), operations: 100_000 },
  });
  expect((await region.call('GET /v1/doc/worn')).body['history']).toMatchObject({ percent: 100, bytesMax: 524_288 });
  const refused = await patch('worn', { more: 1 });
  expect([refused.status, refused.body['detail']]).toEqual([413, expect.stringContaining('skerry doc copy')]);

  const { version } = (await put('copy', (await region.call('GET /v1/doc/worn?raw')).text)).body;
  expect((await region.call('GET /v1/doc/copy?raw')).text).toBe(text);
  expect((await put('copy', text)).body['version']).toBe(version);
  expect([(await put('copy', '[1]')).status, (await put('copy', '{')).status]).toEqual([400, 400]);
});

test('?conflicts adds the values that lost concurrent assignments', async () => {
  const engine = await loadDocumentEngine();
  for (const actor of ['aa', 'bb']) {
    const { bytes, operations } = engine.change([], actor, (draft) => (draft['by'] = actor)).change!;
    await region.call('POST /v1/doc/both', { body: { change: Buffer.from(bytes).toString('base64'), operations } });
  }
  const { body } = await region.call('GET /v1/doc/both?conflicts');
  expect(body).toMatchObject({ content: { by: 'bb' }, conflicts: [{ path: ['by'], value: 'bb', lost: ['aa'] }] });
  expect((await region.call('GET /v1/doc/both?conflicts&raw')).status).toBe(400);
});
