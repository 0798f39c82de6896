// SPDX-License-Identifier: Apache-2.0
// Drives the locks of redlock and redis-semaphore. ../driver.py describes the protocol.
const readline = require("node:readline");
const Redis = require("ioredis");

const [library, password, ...ports] = process.argv.slice(2);
const addresses = ports.map((port) => ({host: "127.0.0.1", port: Number(port)}));
const client = new Redis({
  ...(addresses.length === 1 ? addresses[0] : {sentinels: addresses, name: "mymaster"}),
  password,
  keyPrefix: process.env.KEY_PREFIX,
});
client.on("error", (error) => console.error(error.message));

// Redlock rejects with the same error after a refusal and after a failure. Only its events tell them apart.
function redlockAdapter(Redlock, errorEvent, acquire, release) {
  const redlock = new Redlock([client], {retryCount: 0});
  let failure;
  redlock.on(errorEvent, (error) => {
    if (error.name !== "ResourceLockedError") failure = error;
  });
  const outcome = (promise) => {
    failure = null;
    return promise.catch((error) => {
      if (failure || !["LockError", "ExecutionError"].includes(error.name)) throw failure ?? error;
      return false;
    });
  };
  return {
    async acquire(name, ttl, wait) {
      const lock = await outcome(redlock[acquire]([name], ttl, {retryCount: wait / 200, retryDelay: 200}));
      return lock && {lock, ttl};
    },
    async extend(held) {
      const lock = await outcome(held.lock.extend(held.ttl));
      if (lock) held.lock = lock;
      return lock;
    },
    release: (held) => outcome(held.lock[release]().then(() => true)),
  };
}

function semaphoreAdapter({Mutex}) {
  return {
    async acquire(name, lockTimeout, wait) {
      const limit = wait ? {acquireTimeout: wait, retryInterval: 100} : {acquireAttemptsLimit: 1};
      const mutex = new Mutex(client, name, {lockTimeout, refreshInterval: 0, ...limit});
      return (await mutex.tryAcquire()) && {mutex, name, lockTimeout};
    },
    // This runs the same script as the library's periodic refresh.
    extend({mutex: {identifier}, name, lockTimeout}) {
      const options = {identifier, acquiredExternally: true, lockTimeout, refreshInterval: 0};
      return new Mutex(client, name, options).tryAcquire();
    },
    release: ({mutex}) => mutex.release().then(() => true),
  };
}

async function main() {
  const adapter = {
    "redlock4": () => redlockAdapter(require("redlock4"), "clientError", "lockWithOptions", "unlock"),
    "redlock5": () => redlockAdapter(require("redlock5").default, "error", "acquire", "release"),
    "redis-semaphore": () => semaphoreAdapter(require("redis-semaphore")),
  }[library]();
  const locks = new Map();
  for await (const line of readline.createInterface({input: process.stdin})) {
    const [verb, holder, name, ttl, wait] = line.split(" ");
    try {
      if (verb === "acquire") locks.set(holder, await adapter.acquire(name, ttl * 1000, wait * 1000));
      const result = verb === "acquire" ? locks.get(holder) : await adapter[verb](locks.get(holder));
      console.log(result ? "yes" : "no");
    } catch (error) {
      console.log(`error ${JSON.stringify(error.message)}`);
    }
  }
  client.disconnect();
}

main();
