// Load for the row `bullmq` of ci/bench: one producer adds jobs one by one, while a worker completes them.
// Usage: node job_load.js PORT JOBS
"use strict";
const { Queue, Worker } = require("bullmq");

const connection = { host: "127.0.0.1", port: Number(process.argv[2]), maxRetriesPerRequest: null };
const jobs = Number(process.argv[3]);

async function main() {
  const queue = new Queue("load", { connection });
  const worker = new Worker("load", async (job) => job.data.n, { connection, concurrency: 10 });
  let completed = 0;
  const done = new Promise((resolve, reject) => {
    worker.on("completed", () => ++completed === jobs && resolve());
    worker.on("error", reject);
  });
  for (let n = 0; n < jobs; n++) await queue.add("job", { n }, { removeOnComplete: 100 });
  await done;
  await Promise.all([worker.close(), queue.close()]);
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
