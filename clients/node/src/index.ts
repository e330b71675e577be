export { Kafka, logLevel } from "kafkajs";

export { BrokenTable, InvalidMessage, RegistryError, SettingsError, StaleTable, Unavailable, Unprocessable } from "./errors";
export { type BatchConsumerOptions, Consumer, type ConsumerOptions } from "./consuming/consumer";
export type { Health } from "./consuming/health";
export type { Hook, PartitionChange } from "./consuming/hooks";
export { Message, type MessageOf } from "./consuming/message";
export type { BatchHandler, Handler } from "./consuming/processor";
export { Producer, type SendOptions } from "./sending/producer";
export type { RegistrySettings } from "./registry";
export type { BatchOptions, Event } from "./consuming/rules";
export { ErrorHandlingService, type Options } from "./consuming/service";
export { type InputOf, type KeyOf, type SchemaDefinition, type Stream, type StreamDefinition, StreamHandle } from "./streamHandle";
export { Table, type TableOptions } from "./table/table";
export type { Settings } from "./transport";
