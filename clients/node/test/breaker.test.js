/** The breaker under random courses of calls, with a clock of its own. */
const assert = require("node:assert/strict");
const { randomInt } = require("node:crypto");
const { test } = require("node:test");

const { Breaker, FIRST_PAUSE, LONGEST_PAUSE } = require("../dist/consuming/breaker");

test("one at a time tries what is down, after a pause, and decides for all", () => {
  for (let course = 0; course < 300; course++) {
    let now = 0;
    let opened = 0;
    const breaker = new Breaker(3, () => now);
    const calls = [];
    for (let step = 0; step < 100; step++) {
      const { isOpen } = breaker;
      if (calls.length && randomInt(2)) {
        const [{ ticket, probe }] = calls.splice(randomInt(calls.length), 1);
        const worked = [true, false, undefined][randomInt(3)];
        breaker.leave(ticket, worked);
        if (isOpen && !probe) assert.ok(breaker.isOpen, "a call from better times closes it");
        if (probe) assert.equal(breaker.isOpen, worked !== true);
        if (breaker.isOpen && (probe ? worked === false : !isOpen)) opened = now;
      } else {
        const ticket = breaker.enter();
        if (!isOpen) assert.notEqual(ticket, undefined, "a closed breaker holds somebody back");
        if (isOpen && ticket !== undefined) {
          assert.ok(now >= opened + FIRST_PAUSE);
          assert.ok(!calls.some((one) => one.probe), "two at once try what is down");
        }
        if (ticket !== undefined) calls.push({ ticket, probe: isOpen });
      }
      now += randomInt(FIRST_PAUSE);
    }
    for (const { ticket } of calls) breaker.leave(ticket, undefined);
    now += LONGEST_PAUSE;
    assert.notEqual(breaker.enter(), undefined, "it stays open for ever");
  }
});
