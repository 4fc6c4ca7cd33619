// The ticks of a folder view, in all folders that the user has opened. It is a part of folderview.js, and draws nothing.

/** @import { Entry } from './folderview-icon.js' */

/** In all methods, undefined stands for the outermost folder. */
export class Ticks {
  /** @type {Map<Entry | undefined, Entry[]>} the entries of each opened folder */
  opened = new Map()
  /** @type {Set<Entry>} ticked entries without known children. Any other folder is ticked if all its children are. */
  leaves = new Set()

  /**
   * open records the entries of a folder, which inherit its tick.
   * @type {(folder: Entry | undefined, entries: Entry[]) => void}
   */
  open(folder, entries) {
    this.opened.set(folder, entries)
    if (this.leaves.delete(folder)) this.set(folder, true)
  }

  /** @type {(entry: Entry | undefined, on: boolean) => void} */
  set(entry, on) {
    const children = this.opened.get(entry)
    if (children?.length) children.forEach(child => this.set(child, on))
    else if (on) this.leaves.add(entry)
    else this.leaves.delete(entry)
  }

  /** @type {(entry?: Entry) => boolean} */
  has(entry) {
    const children = this.opened.get(entry)
    return children?.length ? children.every(child => this.has(child)) : this.leaves.has(entry)
  }

  /**
   * list returns the ticks at any depth of a folder. A ticked subfolder stands for its children, unless it is in expanded.
   * @type {(folder?: Entry, expanded?: Entry[]) => Entry[]}
   */
  list(folder, expanded = []) {
    const isListed = entry => expanded.includes(entry) ? this.leaves.has(entry) : this.has(entry)
    return this.opened.get(folder)?.flatMap(entry => isListed(entry) ? entry : this.list(entry, expanded)) ?? []
  }
}
