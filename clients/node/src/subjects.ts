/** The names of a topic's subjects. Each is made once: a map finds the same string faster than an equal one. */

import { streamOf } from "./letters";

export interface Subjects {
  value: string;
  key: string;
  /** By which keys are read: a dead letter queue has those of its stream. */
  streamKey: string;
}

const known = new Map<string, Subjects>();

export function subjectsOf(topic: string): Subjects {
  let subjects = known.get(topic);
  if (!subjects) known.set(topic, (subjects = { value: `${topic}-value`, key: `${topic}-key`, streamKey: `${streamOf(topic)}-key` }));
  return subjects;
}
