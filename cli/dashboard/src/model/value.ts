// SPDX-License-Identifier: Apache-2.0
import { useLayoutEffect, useState } from "preact/hooks";

/** State outside the views. One that uses it is drawn again when it is set. */
export class Value<T> {
  private readonly users = new Set<() => void>();

  constructor(private now: T) {}

  get() {
    return this.now;
  }

  set(next: T) {
    this.now = next;
    for (const tell of this.users) tell();
  }

  watch(tell: () => void) {
    this.users.add(tell);
    return () => void this.users.delete(tell);
  }
}

export function useValue<T>(value: Value<T>): T {
  const [, setSeen] = useState(value.get());
  useLayoutEffect(() => {
    const look = () => setSeen(() => value.get());
    look();
    return value.watch(look);
  }, [value]);
  return value.get();
}
