/** Continues OpenTelemetry's traces from a sender to the handler. Only `tracing.ts` loads it. */

import { type Attributes, context, type Context, type Link, propagation, ROOT_CONTEXT, type Span, SpanKind, SpanStatusCode, type TextMapGetter, trace, type Tracer, type TracerProvider } from "@opentelemetry/api";

import type { Message } from "./consuming/message";
import { deliveriesOf, marked } from "./deliveries";
import { finished } from "./results";
import type { Headers } from "./transport";

const TRACER = "messaging.client";
/** The version of the semantic conventions that the spans follow. Version 1.45 renames attributes. */
const SCHEMA_URL = "https://opentelemetry.io/schemas/1.44.0";

/** Of a header that repeats, the last one counts. */
const HEADER_TEXTS: TextMapGetter<Headers> = {
  keys: (headers) => Object.keys(headers),
  get(headers, name) {
    if (!Object.hasOwn(headers, name)) return undefined;
    const content = headers[name];
    return ((Array.isArray(content) ? content.at(-1) : content) ?? "").toString();
  },
};
/** An application may register another provider at any time. */
let last: { provider: TracerProvider; tracer: Tracer } | undefined;

export type Handle = (given: Message | Message[]) => unknown;

/**
 * Writes a message in a span that ends with Kafka's answer. `write` gets the headers that name the span. It gets none
 * if the caller's headers name a span already: this one then links to that.
 */
export function send(topic: string, write: (headers: Record<string, string>) => Promise<string>, given?: Headers): Promise<string> {
  const links = given ? linksTo([given]) : [];
  const kind = links.length ? SpanKind.CLIENT : SpanKind.PRODUCER;
  const span = tracer().startSpan(`send ${topic}`, { kind, attributes: attributesOf("send", topic), links });
  const sending = inside(span, context.active(), (active) => {
    const headers: Record<string, string> = {};
    if (!links.length) propagation.inject(active, headers);
    return write(headers);
  });
  // The caller gets a promise that rejects, too: a refusal that nobody awaits stays an unhandled rejection.
  const sent = sending.then(
    (offset) => {
      span.setAttribute("messaging.kafka.offset", Number(offset)).end();
      return offset;
    },
    (error: unknown) => endFailed(span, error),
  );
  return marked(sent, deliveriesOf(sending));
}

/** Makes each call of a handler a span, which includes the work that the handler returns. */
export function traced(handle: Handle, group: string): Handle {
  return (given) => {
    // A batch has many senders, so it begins a trace, and links to theirs.
    const parent = Array.isArray(given) ? ROOT_CONTEXT : senderOf(given.headers);
    const span = startProcessing(given, group, parent);
    const work = inside(span, parent, () => finished("handler", handle(given)));
    if (!work) return span.end();
    const ended = work.then(
      () => span.end(),
      (error: unknown) => endFailed(span, error),
    );
    return marked(ended, deliveriesOf(work));
  };
}

function startProcessing(given: Message | Message[], group: string, parent: Context): Span {
  const batch = Array.isArray(given) ? given : undefined;
  const { topic, partition, offset } = batch ? batch[0]! : (given as Message);
  const attributes = attributesOf("process", topic);
  attributes["messaging.destination.partition.id"] = String(partition);
  attributes["messaging.consumer.group.name"] = group;
  if (batch) attributes["messaging.batch.message_count"] = batch.length;
  else attributes["messaging.kafka.offset"] = Number(offset);
  const links = batch ? linksTo(batch.map(({ headers }) => headers)) : [];
  return tracer().startSpan(`process ${topic}`, { kind: SpanKind.CONSUMER, attributes, links }, parent);
}

function tracer(): Tracer {
  const provider = trace.getTracerProvider();
  if (last?.provider !== provider) last = { provider, tracer: provider.getTracer(TRACER, undefined, { schemaUrl: SCHEMA_URL }) };
  return last.tracer;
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

function senderOf(headers: Headers): Context {
  return propagation.extract(ROOT_CONTEXT, headers, HEADER_TEXTS);
}

/** Runs a function with an active span. An error marks the span, and ends it. */
function inside<Result>(span: Span, parent: Context, run: (active: Context) => Result): Result {
  const active = trace.setSpan(parent, span);
  try {
    return context.with(active, run, undefined, active);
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
