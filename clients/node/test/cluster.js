/** Three brokers of librdkafka's own, in a process that can stand still like brokers in an outage. */
const { execFileSync, fork } = require("node:child_process");
const { once } = require("node:events");

const { library } = require("../dist/library");
const { until } = require("./until");

/** Brokers with these topics, of four partitions each. */
exports.cluster = async (...topics) => {
  const child = fork(__filename, ["serve", ...topics]);
  const [brokers] = await once(child, "message");
  return {
    brokers,
    halt: () => {
      child.kill("SIGSTOP");
      // They answer until the signal has arrived.
      const state = () => execFileSync("ps", ["-o", "stat=", "-p", child.pid], { encoding: "utf8" });
      return until("brokers that stand still", () => state().includes("T"));
    },
    goOn: () => child.kill("SIGCONT"),
    end: async () => {
      child.kill("SIGKILL");
      await once(child, "exit");
    },
  };
};

/** All records of a topic, in the order of each partition. */
exports.records = (brokers, topic) =>
  new Promise((resolve, reject) => {
    const found = [];
    const settings = { "bootstrap.servers": brokers, "group.id": "test", "enable.partition.eof": true, log_level: 0 };
    const consumer = new (library().KafkaConsumer)(settings, { "auto.offset.reset": "earliest" });
    const open = new Set([0, 1, 2, 3]);
    consumer.on("partition.eof", ({ partition }) => open.delete(partition));
    consumer.setDefaultConsumeTimeout(100);
    const read = () =>
      consumer.consume(1000, (error, records = []) => {
        found.push(...records);
        if (error) consumer.disconnect(() => reject(error));
        else if (open.size) read();
        else consumer.disconnect(() => resolve(found));
      });
    consumer.connect({}, (error) => {
      if (error) return reject(error);
      consumer.assign([...open].map((partition) => ({ topic, partition, offset: 0 })));
      return read();
    });
  });

async function serve(topics) {
  const keeper = new (library().Producer)({ "test.mock.num.brokers": 3, log_level: 0 });
  const ask = (options) =>
    new Promise((resolve, reject) => keeper.getMetadata(options, (error, found) => (error ? reject(error) : resolve(found))));
  await new Promise((resolve, reject) => keeper.connect({}, (error) => (error ? reject(error) : resolve())));
  for (const topic of topics) await ask({ topic });
  const { brokers } = await ask({});
  process.send(brokers.map(({ host, port }) => `${host}:${port}`).join(","));
  process.once("disconnect", () => process.exit());
}

if (process.argv[2] === "serve") serve(process.argv.slice(3));
