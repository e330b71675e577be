/** Tests of handlers without a platform, by the consumer's own rules and the real codecs. Needs no librdkafka. */

export { type DeadLetter, deliver, deliverBatches, type DeliverOptions, type Outcome } from "./testing/deliver";
export { fakeTable, type FakeTableOptions } from "./testing/table";
export { message, type MessageOptions } from "./testing/message";
export { type FakeOptions, FakeProducer, type Sent } from "./testing/producer";
