'use strict';
// Adds numbers to a set through GLIDE, and prints each one that was acknowledged.
// Usage: node glide_writer.js KEY standalone|cluster PORT...

const { setTimeout: sleep } = require('node:timers/promises');
const { GlideClient, GlideClusterClient, Logger } = require('@valkey/valkey-glide');

async function main(key, mode, ...ports) {
  Logger.init('off');
  const addresses = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
  let client = null;
  for (let number = 0; ; number++) {
    try {
      client = client || await (mode === 'cluster' ? GlideClusterClient : GlideClient).createClient({ addresses });
      await client.sadd(key, [String(number)]);
      console.log(String(number));
    } catch (error) {
      console.error(error.message);
      // Among several addresses, GLIDE looks for the primary only when a client is created.
      if (client && ports.length > 1) {
        client.close();
        client = null;
      }
    }
    await sleep(10);
  }
}

main(...process.argv.slice(2));
