// ioredis in cluster mode, writing rising numbers to its keys until its input ends; then reads them all. Prints, as JSON, how many
// writes were acknowledged, how many keys lost one, the longest time that a key could not be written, and errors.
'use strict';

const Redis = require('ioredis');

const KEYS = 60;

async function writeKey(cluster, key, state) {
  let last = Date.now();
  while (!state.done) {
    try {
      await cluster.set(key, state.promised[key] + 1);
      state.promised[key] += 1;
      state.longest_ms = Math.max(state.longest_ms, Date.now() - last);
      last = Date.now();
    } catch (error) {
      state.errors.push(error.message);
    }
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

async function main() {
  const nodes = process.argv.slice(2).map((port) => ({host: '127.0.0.1', port: Number(port)}));
  const cluster = new Redis.Cluster(nodes, {clusterRetryStrategy: () => 50, retryDelayOnMoved: 0,
    redisOptions: {password: process.env.REDISCLI_AUTH}});
  cluster.on('error', () => {});
  const state = {promised: {}, longest_ms: 0, errors: [], done: false};
  const keys = Array.from({length: KEYS}, (_, i) => `writer:${i}`);
  for (const key of keys) state.promised[key] = 0;
  const writers = keys.map((key) => writeKey(cluster, key, state));
  for await (const _ of process.stdin);
  state.done = true;
  await Promise.all(writers);
  let lost = 0;
  for (const key of keys) lost += Number(await cluster.get(key)) < state.promised[key] ? 1 : 0;
  const writes = Object.values(state.promised).reduce((sum, count) => sum + count, 0);
  console.log(JSON.stringify({writes, lost, longest_ms: state.longest_ms, errors: state.errors}));
  cluster.disconnect();
}

main().catch((error) => {
  console.log(error.stack);
  process.exit(1);
});
