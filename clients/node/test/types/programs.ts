/** Programs that the compiler must accept, and lines that it must refuse. They are never run. */

import { type BatchHandler, Consumer, ErrorHandlingService, type Handler, type Message, Producer, StreamHandle } from "iot-platform-messaging";
import { deliver, deliverBatches, FakeProducer, message } from "iot-platform-messaging/testing";

interface Reading {
  celsius: number;
  unit: "C" | "F";
}
interface ReadingInput {
  celsius: number;
  unit?: "C" | "F";
}
interface Command {
  id: string;
}

const definition = { name: "readings", version: 1, value: null, key: null };
const READINGS = new StreamHandle<Reading, string, ReadingInput>(definition);
const COMMANDS = new StreamHandle<Command, { device: number }, Command>(definition);
const EITHER = new StreamHandle<Reading | Command, string, ReadingInput | Command>(definition);

const onReading = ({ value }: Message<Reading>): number => value.celsius;
const onReadings = (messages: Message<Reading>[]): number => messages.length;

export async function sending(producer: Producer | FakeProducer, either: typeof READINGS | typeof COMMANDS): Promise<void> {
  await producer.send(READINGS, { celsius: 1 }, { key: "a", partition: 1 });
  await producer.send(READINGS, null, { key: "a" });
  await producer.send(EITHER, { id: "a" });
  await producer.send(COMMANDS, { id: "a" }, { key: { device: 1 } });
  await producer.sendBytes(READINGS, Buffer.of());
  // @ts-expect-error a field is missing
  await producer.send(READINGS, {});
  // @ts-expect-error an extra field
  await producer.send(READINGS, { celsius: 1, kelvin: 274 });
  // @ts-expect-error a wrong type
  await producer.send(READINGS, { celsius: "1" });
  // @ts-expect-error a wrong symbol
  await producer.send(READINGS, { celsius: 1, unit: "K" });
  // @ts-expect-error a wrong key
  await producer.send(COMMANDS, { id: "a" }, { key: "a" });
  // @ts-expect-error it fits only one of the streams
  await producer.send(either, { id: "a" });
  // @ts-expect-error a handle cannot be widened
  READINGS satisfies StreamHandle<object, string, object>;
}

export function consuming(service: ErrorHandlingService): unknown[] {
  const consumers: Consumer[] = [
    new Consumer(READINGS, "monitor", onReading),
    new Consumer(READINGS, "monitor", ({ value, key }) => value.celsius + key.length, { watch: (event) => event.kind }),
    new Consumer(READINGS, "monitor", (messages) => messages.map(onReading), { batchSize: 10, watch: (event) => event.kind }),
    new Consumer(READINGS, "monitor", ({ value }) => value?.celsius, { tombstones: true }),
    new Consumer([READINGS, COMMANDS], "monitor", ({ value }) => ("id" in value ? value.id : value.celsius)),
    // @ts-expect-error a misspelt field
    new Consumer(READINGS, "monitor", ({ value }) => value.celcius),
    // @ts-expect-error a handler for another stream
    new Consumer(COMMANDS, "monitor", onReading),
    // @ts-expect-error a handler for only one of the streams
    new Consumer([READINGS, COMMANDS], "monitor", onReading),
    // @ts-expect-error a handler that takes no tombstones
    new Consumer(READINGS, "monitor", onReading, { tombstones: true }),
    // @ts-expect-error a handler that takes no batches
    new Consumer(READINGS, "monitor", onReading, { batchSize: 10 }),
    // @ts-expect-error a handler that takes only batches
    new Consumer(READINGS, "monitor", onReadings),
    // @ts-expect-error a misspelt option
    new Consumer(READINGS, "monitor", onReading, { atempts: 1 }),
  ];
  return [
    consumers,
    service.consume(READINGS, "monitor", ({ value }) => value.celsius),
    service.consumeBatches(READINGS, "monitor", onReadings),
    // @ts-expect-error a handler for another stream
    service.consume(COMMANDS, "monitor", onReading),
    // @ts-expect-error a handler for another stream
    service.consumeBatches(COMMANDS, "monitor", onReadings),
  ];
}

export async function testing(producer: FakeProducer): Promise<void> {
  const { processed } = await deliver(onReading, await producer.messages(READINGS));
  processed[0].value.unit satisfies "C" | "F";
  await deliverBatches(onReadings, [message({ celsius: 1, unit: "C" }, { topic: READINGS, key: "a" })]);
  message(null, { topic: READINGS });
  // @ts-expect-error a wrong field
  message({ celcius: 1, unit: "C" }, { topic: READINGS });
  // @ts-expect-error a handler for another stream
  await deliver(onReading, await producer.messages(COMMANDS));
  // @ts-expect-error a handler for another stream
  await deliverBatches(onReadings, [message({ id: "a" }, { topic: COMMANDS })]);
}

export async function byName(service: ErrorHandlingService, names: string[], handle: Handler, handleAll: BatchHandler, value: unknown): Promise<void> {
  const stub: Pick<Producer, "send"> = { send: (topic: string, sent: unknown) => Promise.resolve(`${topic} ${sent}`) };
  await stub.send("readings", value, { key: 5 });
  await service.consume(names, "monitor", handle);
  await service.consume("readings", "monitor", onReading);
  await service.consumeBatches(["readings", "commands"], "monitor", handleAll);
  await new Consumer("readings", "monitor", ({ value }) => value.anything).run();
  await new Consumer(names, "monitor", onReadings, { batchSize: 10 }).run();
  await deliver(onReading, [message({ celsius: "warm" }), message(null, { topic: "readings", key: 5 })]);
  await deliver(onReading, await new FakeProducer("schemas").messages("readings"));
}
