// ioredis and node-redis find the primary by Sentinel's protocol and add numbers to a set each, until standard input ends.
// Prints "CLIENT NUMBER" for each acknowledged write. Usage: node sentinels.js NAME PORT...
"use strict";
const Redis = require("ioredis");
const { createSentinel } = require("redis");

const [name, ...ports] = process.argv.slice(2);
const sentinels = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));

async function count(client, add) {
  for (let number = 1; ; number++) {
    try {
      await add(String(number));
      console.log(client, number);
    } catch (error) {
      console.error(client, error.message);
    }
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

async function main() {
  process.stdin.on("end", () => process.exit(0)).resume();
  const io = new Redis({ sentinels, name, db: 3 }).on("error", () => {});
  count("ioredis", (number) => io.sadd("ioredis", number));
  const other = createSentinel({ name, sentinelRootNodes: sentinels, nodeClientOptions: { database: 3 } }).on("error", () => {});
  await other.connect();
  count("node-redis", (number) => other.sAdd("node-redis", number));
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
