// The job of ci/workers for BullMQ. With a count it enqueues so many, and without one it is a worker. PORT and DONE: as in worker_jobs.py.
"use strict";
const fs = require("fs");
const { Queue, Worker } = require("bullmq");

const connection = { host: "127.0.0.1", port: Number(process.env.PORT), maxRetriesPerRequest: null };

if (process.argv[2]) {
  const queue = new Queue("jobs", { connection });
  const jobs = Array.from({ length: Number(process.argv[2]) }, (_, number) => ({ name: "note", data: { number } }));
  queue.addBulk(jobs).then(() => queue.close());
} else {
  const worker = new Worker("jobs", async (job) => {
    await new Promise((resolve) => setTimeout(resolve, 100));
    fs.appendFileSync(process.env.DONE, `${job.data.number}\n`);
  }, { connection, lockDuration: 5000, stalledInterval: 2000 });
  worker.on("error", (error) => console.error(error.message));
}
