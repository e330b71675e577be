/** Continues OpenTelemetry's traces from a sender to the handler. Only `tracing.ts` loads it. */

import { type Attributes, context, type Context, type Link, propagation, ROOT_CONTEXT, type Span, SpanKind, SpanStatusCode, trace, type Tracer } from "@opentelemetry/api";

import type { Message } from "./consuming/message";
import { finished } from "./results";
import type { Headers } from "./transport";

const TRACER = "messaging.client";
/** The version of the semantic conventions that the spans follow. Version 1.45 renames attributes. */
const SCHEMA_URL = "https://opentelemetry.io/schemas/1.44.0";

export type Handle = (given: Message | Message[]) => unknown;

/**
 * Writes a message in a span that ends with Kafka's answer. `write` gets the headers that name the span. It gets none
 * if the caller's headers name a span already: this one then links to that.
 */
export function send(topic: string, write: (headers: Record<string, string>) => Promise<string>, given: Headers = {}): Promise<string> {
  const links = linksTo([given]);
  const kind = links.length ? SpanKind.CLIENT : SpanKind.PRODUCER;
  const span = tracer().startSpan(`send ${topic}`, { kind, attributes: attributesOf("send", topic), links });
  const sending = inside(span, context.active(), () => {
    const headers: Record<string, string> = {};
    if (!links.length) propagation.inject(trace.setSpan(context.active(), span), headers);
    return write(headers);
  });
  // The caller gets a promise that rejects, too: a refusal that nobody awaits stays an unhandled rejection.
  return sending.then(
    (offset) => {
      span.setAttribute("messaging.kafka.offset", Number(offset)).end();
      return offset;
    },
    (error: unknown) => endFailed(span, error),
  );
}

/** Makes each call of a handler a span, which includes the work that the handler returns. */
export function traced(handle: Handle, group: string): Handle {
  return (given) => {
    // A batch has many senders, so it begins a trace, and links to theirs.
    const parent = Array.isArray(given) ? ROOT_CONTEXT : senderOf(given.headers);
    const span = startProcessing(given, group, parent);
    const work = inside(span, parent, () => finished("handler", handle(given)));
    if (!work) return span.end();
    return work.then(
      () => span.end(),
      (error: unknown) => endFailed(span, error),
    );
  };
}

function startProcessing(given: Message | Message[], group: string, parent: Context): Span {
  const batch = Array.isArray(given) ? given : undefined;
  const { topic, partition, offset } = [given].flat()[0]!;
  const attributes = {
    ...attributesOf("process", topic),
    "messaging.destination.partition.id": String(partition),
    "messaging.consumer.group.name": group,
    ...(batch ? { "messaging.batch.message_count": batch.length } : { "messaging.kafka.offset": Number(offset) }),
  };
  const links = linksTo(batch?.map(({ headers }) => headers) ?? []);
  return tracer().startSpan(`process ${topic}`, { kind: SpanKind.CONSUMER, attributes, links }, parent);
}

function tracer(): Tracer {
  return trace.getTracerProvider().getTracer(TRACER, undefined, { schemaUrl: SCHEMA_URL });
}

function linksTo(messages: Headers[]): Link[] {
  const senders = messages.flatMap((headers) => trace.getSpanContext(senderOf(headers)) ?? []);
  return senders.filter((sender) => trace.isSpanContextValid(sender)).map((sender) => ({ context: sender }));
}

function attributesOf(operation: string, topic: string): Attributes {
  return {
    "messaging.system": "kafka",
    "messaging.operation.name": operation,
    "messaging.operation.type": operation,
    "messaging.destination.name": topic,
  };
}

/** Of a header that repeats, the last one counts. */
function senderOf(headers: Headers): Context {
  const texts = Object.entries(headers).map(([name, content]) => [name, String([content].flat().at(-1) ?? "")]);
  return propagation.extract(ROOT_CONTEXT, Object.fromEntries(texts));
}

/** Runs a function with an active span. An error marks the span, and ends it. */
function inside<Result>(span: Span, parent: Context, run: () => Result): Result {
  try {
    return context.with(trace.setSpan(parent, span), run);
  } catch (error) {
    return endFailed(span, error);
  }
}

/** Marks a span, ends it, and throws the error again. */
function endFailed(span: Span, error: unknown): never {
  span.recordException(error instanceof Error ? error : textOf(error));
  span.setAttribute("error.type", error instanceof Error ? error.constructor.name : "_OTHER");
  span.setStatus({ code: SpanStatusCode.ERROR, message: textOf(error) }).end();
  throw error;
}

/** A handler may throw an object that has no text. */
function textOf(error: unknown): string {
  try {
    return String(error);
  } catch {
    return "an error without a text";
  }
}
