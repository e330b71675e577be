/** Waits until something is true, and fails if it does not become so. */
const { setTimeout: sleep } = require("node:timers/promises");

exports.until = async (what, isTrue, seconds = 45) => {
  for (const end = Date.now() + seconds * 1000; Date.now() < end; await sleep(20)) {
    const found = await isTrue();
    if (found) return found;
  }
  throw new Error(`not within ${seconds} s: ${what}`);
};
