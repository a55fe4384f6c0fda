// node-redis, in RESP2 and RESP3, and GLIDE: what each makes of the replies of FT.*. Usage: node search.js PORT
// Prints {"library": "ok" or why not}; exit 1 when one failed.

'use strict';
const assert = require('node:assert/strict');
const { createClient } = require('redis');
const { GlideClient, GlideFt } = require('@valkey/valkey-glide');

const host = process.env.NORN_HOST || '127.0.0.1';
const port = Number(process.argv[2]);
const vector = (...numbers) => Buffer.from(new Float32Array(numbers).buffer);
const plain = (value) => JSON.parse(JSON.stringify(value));

async function nodeRedis(RESP) {
  const client = createClient({ socket: { host, port }, RESP });
  await client.connect();
  await client.flushAll();
  await assert.rejects(client.ft.info('idx'), /Unknown index name/);
  await client.ft.create('idx', {
    content: 'TEXT',
    kind: { type: 'TAG', SEPARATOR: ',' },
    price: { type: 'NUMERIC', SORTABLE: true },
    v: { type: 'VECTOR', ALGORITHM: 'HNSW', TYPE: 'FLOAT32', DIM: 2, DISTANCE_METRIC: 'L2' },
  }, { ON: 'HASH', PREFIX: 'doc:' });
  for (const i of [1, 2, 3]) await client.hSet(`doc:${i}`, { content: `text ${i}`, kind: i < 3 ? 'a' : 'b', price: i, v: vector(i, 0) });
  const found = await client.ft.search('idx', '(@kind:{a} @price:[1 9]) => [KNN 1 @v $q AS d]',
    { PARAMS: { q: vector(4, 0) }, RETURN: ['content', 'd'], SORTBY: 'd', DIALECT: 2 });
  assert.deepEqual(plain([found.total, found.documents]), [1, [{ id: 'doc:2', value: { content: 'text 2', d: '4' } }]]);
  assert.deepEqual((await client.ft.searchNoContent('idx', '@kind:{b}')).documents, ['doc:3']);
  const steps = [{ type: 'GROUPBY', properties: '@kind', REDUCE: { type: 'SUM', property: '@price', AS: 'sum' } }];
  assert.deepEqual(plain((await client.ft.aggregate('idx', '*', { STEPS: steps })).results), [{ kind: 'a', sum: '3' }, { kind: 'b', sum: '3' }]);
  const first = await client.ft.aggregateWithCursor('idx', '*', { LOAD: '@price', COUNT: 2 });
  const rest = await client.ft.cursorRead('idx', first.cursor);
  assert.deepEqual([first.results.length, rest.results.length, Number(rest.cursor)], [2, 1, 0]);
  assert.equal(Number((await client.ft.info('idx')).num_docs), 3);
  assert.deepEqual([...await client.ft.tagVals('idx', 'kind')], ['a', 'b']);
  assert.deepEqual([...await client.ft._list()], ['idx']);
  await client.ft.dropIndex('idx', { DD: true });
  assert.equal(await client.dbSize(), 0);
  await client.close();
}

async function glide() {
  const client = await GlideClient.createClient({ addresses: [{ host, port }] });
  await client.customCommand(['FLUSHALL']);
  await GlideFt.create(client, 'idx', [
    { type: 'TAG', name: 'kind' },
    { type: 'VECTOR', name: 'vec', alias: 'v', attributes: { algorithm: 'HNSW', type: 'FLOAT32', dimensions: 2, distanceMetric: 'L2' } },
  ], { dataType: 'HASH', prefixes: ['doc:'] });
  for (const i of [1, 2]) await client.hset(`doc:${i}`, { kind: 'a', vec: vector(i, 0) });
  const found = await GlideFt.search(client, 'idx', '*=>[KNN 1 @v $q]',
    { params: [{ key: 'q', value: vector(4, 0) }], returnFields: [{ fieldIdentifier: '__v_score', alias: 'd' }] });
  assert.deepEqual(found, [1, [{ key: 'doc:2', value: [{ key: 'd', value: '4' }] }]]);
  const clauses = [{ type: 'GROUPBY', properties: ['@kind'], reducers: [{ function: 'COUNT', args: [], name: 'n' }] }];
  assert.deepEqual(await GlideFt.aggregate(client, 'idx', '*', { clauses }), [[{ key: 'kind', value: 'a' }, { key: 'n', value: '2' }]]);
  assert.equal((await GlideFt.info(client, 'idx')).index_name, 'idx');
  assert.deepEqual(await GlideFt.list(client), ['idx']);
  client.close();
}

(async () => {
  const said = {};
  for (const [name, play] of Object.entries({ 'node-redis 2': () => nodeRedis(2), 'node-redis 3': () => nodeRedis(3), GLIDE: glide })) {
    said[name] = await play().then(() => 'ok', (error) => error.stack);
  }
  console.log(JSON.stringify(said));
  process.exit(Object.values(said).every((word) => word === 'ok') ? 0 : 1);
})();
