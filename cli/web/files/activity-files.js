// The files in a saved row: their thumbnails, their names and places, and the views that open them.

import { button, h } from './dom.js'
import { isPicture } from './folderview-icon.js'
import { folderOf, lastName, opener, revealer } from './here.js'
import { t } from './lang.js'
import * as library from './library.js'
import { findSentFile, title } from './offers.js'
import { listLocal, showFiles, showFolder, showPictures, thumbnail } from './pictures.js'
import { among, visible } from './text.js'

/**
 * These types are ActivityItem and Activity in openapi.json.
 * @typedef {{name: string, kind: string, path?: string, gone?: boolean, changed?: boolean, target?: string}} Item
 * @typedef {{id: string, time: string, action: string, outcome: string, reason?: string, cause?: string, offer?: string,
 *   peer?: string, petname?: string, alias?: string, browser?: string, mirror?: string, others?: number, here?: boolean,
 *   from_others?: number,
 *   items?: Item[], count: number, size: number, bytes?: number, text?: string, picked?: {count: number, of?: number, size: number},
 *   tally?: import('./tally.js').Tally, batch?: {id: string, count: number}, gaps?: import('./gaps.js').Gaps}} Row
 */

const thumbnailsMax = 4

/** @type {(item: Item) => boolean} isInPlace reports whether the file at the path of an item is still that item. */
export const isInPlace = item => !!item.path && !item.gone && !item.changed

/** @type {(row: Row) => boolean} */
export const isIncoming = row => ['receive', 'download'].includes(row.action)

/** @type {(item: Item) => boolean} */
const isPhoto = item => item.kind !== 'dir' && isPicture(item.name)

/** @type {(item: Item) => string | undefined} findFolderID returns the content ID of a folder that is shared. */
export const findFolderID = item => item.kind === 'dir' ? library.at(item.path)?.id : undefined

/** @type {(row: Row, item: Item) => HTMLElement} */
export const makeIcon = (row, item) => thumbnail(isInPlace(item) ? item : { name: item.name, kind: item.kind, file: findSentFile(row.offer, item.name) })

/** @type {(row: Row) => HTMLElement | undefined} makeOpener returns nothing if no file is left. */
export function makeOpener(row) {
  const first = row.items?.find(isInPlace)
  if (!first) return
  if (row.count > 1) return button(t.open, t.onThing(t.open, title(row)), () => showAll(row))
  if (isPhoto(first)) return button(t.open, t.onThing(t.open, title(row)), () => showPhotos(row, first))
  return opener({ ...first, id: findFolderID(first) }, title(row))
}

/** @type {(row: Row) => HTMLElement | undefined} makeMainAction leads to the folder of a file that the browser would only save again. */
export function makeMainAction(row) {
  const opener = makeOpener(row)
  return opener?.matches('.saves') ? makeRevealer(row) : opener
}

/** @type {(row: Row) => HTMLElement | undefined} */
export function makeRevealer(row) {
  const first = row.items?.find(item => item.path && !item.gone)
  return first && revealer(() => first.path, title(row))
}

/** @type {(row: Row) => (HTMLElement | false)[]} describeFiles returns the part of an opened row that is about its files. */
export function describeFiles(row) {
  const { items = [], count } = row
  const photos = items.filter(item => isPhoto(item) && isInPlace(item))
  const strip = photos.length > 0 && makeStrip(row, photos)
  if (count <= 1) return [strip, ...items.map(item => makeNote(describePlace(row, item)))]
  const saved = isIncoming(row) && items.find(isInPlace)
  const folder = saved && makeNote(t.savedInto(among(folderOf(saved.path))))
  if (photos.length === items.length) return [strip, folder]
  return [strip, h('ul', { class: 'names', 'aria-label': title(row) },
    items.map(item => h('li', {}, h('bdi', {}, visible(item.name)), ' ', h('span', { class: 'meta' }, describeMember(row, item)))),
    count > items.length && h('li', { class: 'meta' }, t.moreFiles(count - items.length))), folder]
}

/** @type {(text?: string) => HTMLElement | false} */
export const makeNote = text => !!text && h('p', { class: 'meta' }, text)

/** @type {(row: Row, photos: Item[]) => HTMLElement} */
function makeStrip(row, photos) {
  const shown = photos.slice(0, thumbnailsMax)
  return h('div', { class: 'strip' }, shown.map(item => button(thumbnail(item), t.onThing(t.show, visible(item.name)), () => showPhotos(row, item))),
    row.count > shown.length && button(t.seeAll, t.onThing(t.seeAll, title(row)), () => showAll(row)))
}

/** @type {(row: Row, item: Item) => string} */
function describePlace(row, { path, gone, changed, target }) {
  if (!path) return target ? t.meantForPath(among(target)) : ''
  if (gone) return t.noLongerAt(among(path))
  if (changed) return t.replacedAt(among(path))
  return isIncoming(row) ? t.savedAs(among(path)) : among(path)
}

/** @type {(row: Row, item: Item) => string} describeMember says nothing about one of several files if it is as the user expects. */
function describeMember(row, item) {
  if (!item.path && isIncoming(row)) return t.activityOutcomes.failed
  if (!isInPlace(item)) return describePlace(row, item)
  return lastName(item.path) === item.name ? '' : t.savedAs(among(lastName(item.path)))
}

/** @type {(row: Row, first: Item) => Promise<void>} */
async function showPhotos(row, first) {
  const photos = (await listFiles(row)).filter(isPhoto)
  showPictures(photos, photos.indexOf(first))
}

/** @type {(row: Row) => Promise<void>} */
async function showAll(row) {
  const files = await listFiles(row)
  const isCut = !row.batch && row.count > row.items.length && files.length <= row.items.length
  const path = folderOf(files[0].path)
  showFiles(title(row), files, isCut && button(t.wholeFolder, '', () => showFolder({ name: lastName(path), path })))
}

/**
 * listFiles returns the files of a row that are still in place. A row stores only the first ones by name. The files that follow
 * them in their folder are taken for the others, if the sizes add up to that of the transfer.
 * @type {(row: Row) => Promise<Item[]>}
 */
async function listFiles({ items, count, size, batch }) {
  const stored = items.filter(isInPlace)
  if (batch || count === items.length || stored.length < items.length) return stored
  const paths = items.map(item => item.path).sort()
  const entries = (await listLocal(folderOf(paths[0]))).sort((a, b) => a.path < b.path ? -1 : 1)
  const others = entries.filter(entry => entry.path > paths.at(-1)).slice(0, count - items.length)
  const found = [...entries.filter(entry => paths.includes(entry.path)), ...others]
  const addsUp = found.length === count && found.reduce((sum, entry) => sum + entry.size, 0) === size
  return addsUp ? [...stored, .../** @type {Item[]} */ (others)] : stored
}
