// An ordinary suite for the server at $REDIS_URL. It passes, and a sweep finds where it does not.
'use strict';
const assert = require('node:assert');
const { randomUUID } = require('node:crypto');
const { after, beforeEach, test } = require('node:test');
const Redis = require('ioredis');

assert.ok(process.env.REDIS_URL, 'set REDIS_URL');
const db = new Redis(process.env.REDIS_URL, { db: 9 });
beforeEach(() => db.flushdb());
after(() => db.disconnect());

// Safe to repeat: a worker recognises its own lock.
async function acquire(lock, worker) {
  return [null, worker].includes(await db.set(lock, worker, 'EX', 60, 'NX', 'GET'));
}

test('one worker gets the lock', async () => {
  const lock = `lock:${randomUUID()}`;
  assert.ok(await acquire(lock, 'a'));
  assert.ok(!await acquire(lock, 'b'), 'the lock has two holders');
});

test('the first invoice has number one', async () => {
  assert.strictEqual(await db.incr('invoices'), 1);
});
