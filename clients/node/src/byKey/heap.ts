/** A binary heap: gives the item with the lowest rank first. */
export class Heap<Item> {
  #items: Item[] = [];

  constructor(private readonly rankOf: (item: Item) => number) {}

  get first(): Item | undefined {
    return this.#items[0];
  }

  push(item: Item): void {
    const items = this.#items;
    let index = items.length;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (this.rankOf(items[parent]!) <= this.rankOf(item)) break;
      items[index] = items[parent]!;
      index = parent;
    }
    items[index] = item;
  }

  pop(): Item | undefined {
    const items = this.#items;
    const { first } = this;
    const last = items.pop();
    if (last === undefined || !items.length) return first;
    let index = 0;
    for (let child = 1; child < items.length; child = 2 * index + 1) {
      if (child + 1 < items.length && this.rankOf(items[child + 1]!) < this.rankOf(items[child]!)) child++;
      if (this.rankOf(last) <= this.rankOf(items[child]!)) break;
      items[index] = items[child]!;
      index = child;
    }
    items[index] = last;
    return first;
  }

  /** Removes all other items. */
  keep(isKept: (item: Item) => boolean): void {
    this.#items = this.#items.filter(isKept).sort((left, right) => this.rankOf(left) - this.rankOf(right));
  }
}
