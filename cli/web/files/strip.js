// A strip of thumbnails for the row of a transfer with many photos. It opens them in the folder view.

import { button, h } from './dom.js'
import { isPicture } from './folderview-icon.js'
import { lastName } from './here.js'
import { t } from './lang.js'
import { showFiles, showFolder, thumbnail } from './pictures.js'

/** @typedef {{name: string, kind: 'file' | 'dir', path?: string, gone?: boolean, changed?: boolean}} Item */

const shown = 4

/** @type {(item: Item) => boolean} isInPlace reports whether the file at the path of an item is still that item. */
export const isInPlace = item => !!item.path && !item.gone && !item.changed

/**
 * makeStrip returns nothing for files that need a list: a few, missing ones, or mostly others than pictures.
 * @param {string} title
 * @param {Item[]} items the first files of the transfer
 * @param {number} count the number of all its files. If some are not among items, the strip opens their folder.
 * @returns {HTMLElement | undefined}
 */
export function makeStrip(title, items, count) {
  const pictures = items.filter(item => isPicture(item.name))
  if (pictures.length < Math.max(shown, items.length / 2) || !items.every(isInPlace)) return
  const path = items[0].path.slice(0, -lastName(items[0].path).length)
  const strip = button([...pictures.slice(0, shown).map(({ name, kind, path }) => thumbnail({ name, kind, path })), h('span', {}, t.seeAll)],
    t.onThing(t.seeAll, title), () => count > items.length ? showFolder({ name: lastName(path), path }) : showFiles(title, items))
  strip.className = 'plain strip'
  return strip
}
