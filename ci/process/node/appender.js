// ioredis as a plain client of one port. It appends rising numbers to its lists, several at a time, and neither reconnects nor repeats a
// command. For each line of its input it prints, as JSON, the errors so far and how many numbers each list has had acknowledged; when
// the input ends, it stops and prints that once more.
'use strict';

const readline = require('readline');
const Redis = require('ioredis');

const LISTS = 24;
const AT_ONCE = 3;

async function append(client, key, state) {
  while (!state.done) {
    const first = state.counts[key];
    try {
      await Promise.all(Array.from({length: AT_ONCE}, (_, i) => client.rpush(key, first + i)));
    } catch (error) {
      state.errors.push(`${key}: ${error.message}`);
      return;
    }
    state.counts[key] += AT_ONCE;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

async function main() {
  const client = new Redis({host: '127.0.0.1', port: Number(process.argv[2]), retryStrategy: null, maxRetriesPerRequest: 0});
  const state = {counts: {}, errors: [], done: false};
  client.on('error', (error) => state.errors.push(error.message));
  for (let i = 0; i < LISTS; i++) state.counts[`ioredis:${i}`] = 0;
  const appenders = Object.keys(state.counts).map((key) => append(client, key, state));
  for await (const _ of readline.createInterface({input: process.stdin})) console.log(JSON.stringify(state));
  state.done = true;
  await Promise.all(appenders);
  console.log(JSON.stringify(state));
  client.disconnect();
}

main().catch((error) => {
  console.error(error.stack);
  process.exit(1);
});
