// My application survives a failover during checkout, with node-redis: node --test.
'use strict';
const assert = require('node:assert');
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { after, before, test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { createClient, createCluster } = require('redis');

let norn, shop, control;

before(async () => {
  norn = spawn(process.env.NORN_SIM || 'norn-sim', ['serve', '--port', '0', '--json', '--parent'],
               { stdio: ['ignore', 'pipe', 'inherit'] });
  const [line] = await once(norn.stdout, 'data');
  const where = JSON.parse(line);
  control = await createClient({ socket: { host: where.host, port: where.control } }).connect();
  shop = createCluster({ rootNodes: where.ports.map(port => ({ socket: { host: where.host, port } })),
                         topologyRefreshOnReconnectionAttemptStrategy: 100 });  // ms; by default it waits 5 s
  shop.on('error', () => {});  // lost connections; without a listener they end the process
  await shop.connect();
});

after(async () => {
  shop.destroy();
  control.destroy();
  norn.kill();
  await once(norn, 'exit');
});

// Repeats the call until it succeeds: commands for a dead node fail until the client has found the new primary.
async function patiently(call, limitMs = 20000) {
  const deadline = Date.now() + limitMs;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await sleep(20);
    }
  }
}

async function checkOut(customer) {
  if (await shop.exists(`{${customer}}:cart`)) await shop.rename(`{${customer}}:cart`, `{${customer}}:order`);
  return { ...await shop.hGetAll(`{${customer}}:order`) };
}

test('checkout survives a failover', async () => {
  await shop.hSet('{ann}:cart', { book: 2, pen: 1 });
  await control.sendCommand(['wait', 'settled']);  // the replica has it too
  await control.sendCommand(['kill', 'key:{ann}']);
  assert.deepStrictEqual(await patiently(() => checkOut('ann')), { book: '2', pen: '1' });
});
