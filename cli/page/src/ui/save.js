// Turns the items of an offer into the files that the browser saves: a directory becomes a
// .zip file, and several items can become one.

import { download, sizeOf } from '../files/data.js'
import { readListing } from '../files/listing.js'
import { openSink } from '../files/sink.js'
import { zipOf } from '../files/zip.js'

/** Completes items with their sizes, and directories with their files. Those without an ID no longer exist. */
export const expand = (remote, items, signal) => Promise.all(items.filter(item => item.id).map(async item => {
  if (item.kind !== 'dir') return { ...item, size: item.size ?? await sizeOf(remote, item.id, { signal }) }
  const files = []
  let at = 0
  for await (const entry of readListing(remote, item.listing ?? item.id, { attrs: item.attrs, signal })) {
    files.push({ ...entry, from: item.from && { file: item.from.file, at } })
    at += entry.size ?? 0
  }
  return { ...item, files, size: files.reduce((sum, file) => sum + (file.size ?? 0), 0) }
}))

/**
 * Returns the files to save: { name, size, count, key, write(sink, options) }. With zip, they are one file
 * of this name.
 */
export function plan (remote, items, zip) {
  if (zip) return [zipFile(remote, zip, items.flatMap(filesOf))]
  return items.map(item => item.kind === 'dir' ? zipFile(remote, item.name + '.zip', filesOf(item))
    : { name: item.name, size: item.size, count: 1, key: item.id, write: (sink, options) => download(remote, item, sink, options) })
}

function filesOf (item) {
  const path = (item.within ?? '') + item.name
  return item.files?.length ? item.files.map(file => ({ ...file, path: path + '/' + file.path })) : [{ ...item, path }]
}

/** @type {(entries: {kind: string}[]) => number} */
const countFiles = entries => entries.filter(entry => entry.kind !== 'dir').length

/** @type {(listed: {id?: string, left_out?: number}[], expanded: object[]) => number} Counts the files that the sender meant to send. */
export function countMeant (listed, expanded) {
  const leftOut = listed.reduce((sum, item) => sum + Math.max(item.left_out || 0, item.id ? 0 : 1), 0)
  return countFiles(expanded.flatMap(filesOf)) + leftOut
}

function zipFile (remote, name, entries) {
  const zip = zipOf(entries)
  const key = 'zip ' + entries.map(({ path, id }) => id + path).join('/')
  return { name, size: zip.size, count: countFiles(entries), key, write: (sink, options) => zip.write(remote, sink, options) }
}

// From this size on, the user chooses a place for the file, so that it needs space only once.
const largeSize = 200e6

/** Opens the place where a file is saved. If the user has just clicked, the browser can ask for it. */
export function openFile (file, clicked) {
  const ask = clicked && file.size >= largeSize && isSecureContext && !!globalThis.showSaveFilePicker
  return openSink({ ...file, secure: ask })
}
